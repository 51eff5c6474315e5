"""The words in the status of an EtcdCluster, each with its meaning for docs/reference/status.md.

Each `BlockReason` and each `WarningReason` has a runbook in docs/runbooks/.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Self


class Word(StrEnum):
    """A word with a sentence that explains it to users."""

    meaning: str

    def __new__(cls, word: str, meaning: str) -> Self:
        """Make `meaning` an attribute of the word."""
        new = str.__new__(cls, word)
        new._value_ = word
        new.meaning = meaning
        return new


class ConditionType(Word):
    """The conditions. They are `Unknown` while the operator can't reach the members."""

    AVAILABLE = (
        "Available",
        "A quorum is healthy, a ready member of the client Service accepts new connections, and etcd accepts writes.",
    )
    HAS_QUORUM = (
        "HasQuorum",
        "A quorum of voters is healthy, and no restore keeps clients out. Page someone for the reason `NoQuorum`.",
    )
    PROGRESSING = "Progressing", "The operator changes something, or waits for the result."
    DEGRADED = "Degraded", "A voter is unhealthy, etcd has raised an alarm, or there are too few voters."
    BLOCKED = "Blocked", "Something that the spec asks for can't be done."
    NODE_LOSS_RECOVERY = "NodeLossRecovery", "The operator can read nodes, so it replaces members of lost ones."
    BACKUP_HEALTHY = "BackupHealthy", "A restore would find a recent backup of this cluster, and one passed a test."
    CONTINUOUS_BACKUP_HEALTHY = (
        "ContinuousBackupHealthy",
        "A restore would reach the writes of the last seconds. Only clusters with `backup.continuous` have it.",
    )
    DATA_ROLLED_BACK = "DataRolledBack", "The members have come back with older data, and no user has accepted that."


class Phase(Word):
    """The state of a cluster in one word."""

    CREATING = "Creating", "It has not bootstrapped yet."
    RESTORING = "Restoring", "It is being restored. During the download, the percentage follows."
    ADOPTING = "Adopting", "It takes over a running etcd, or gives it back. `status.adoption` has the details."
    CANCELLED = "Cancelled", "Its adoption was cancelled, so it has no members."
    RUNNING = "Running", "All members are healthy."
    DEGRADED = "Degraded", "A quorum serves, but something is wrong."
    NO_QUORUM = "NoQuorum", "No quorum serves."
    ROLLED_BACK = "RolledBack", "The members have come back with older data, so clients are kept away."
    UNKNOWN = "Unknown", "The operator can't reach the members."
    PAUSED = "Paused", "`spec.paused` is true."
    DELETING = "Deleting", "It is being deleted."
    HIBERNATED = "Hibernated", "`spec.replicas` is 0, and all members have stopped."


class Action(Word):
    """What the operator is doing: `status.plan.action`, and the reason of the event about it."""

    STABLE = "Stable", "Nothing: the cluster is as specified."
    BLOCKED = "Blocked", "Nothing, because it can't. `plan.blocked` has the reasons."
    PAUSED = "Paused", "Nothing, because `spec.paused` is true."
    DELETING = "Deleting", "Nothing: Kubernetes deletes the objects of the cluster."
    INITIALIZE = "InitializeCluster", "It names the first members."
    ADOPT = "Adopt", "It takes an adoption to its next phase, or waits for a new member."
    AWAIT_USER = "AwaitUser", "Nothing, because an adoption waits for you. `status.adoption.next` says for what."
    REMOVE_OLD_MEMBER = "RemoveOldMember", "It removes a member of an adoption's source that you have stopped."
    CANCEL_ADOPTION = "CancelAdoption", "It gives an adoption's source back to its old members."
    FIND_BACKUP = "FindBackup", "It looks for the backup with which the cluster starts."
    RESTORE_BACKUP = "RestoreBackup", "It restores the first member from the backup."
    COMPLETE_RESTORE = "CompleteRestore", "Enough members have the restored data, and clients can connect."
    PREPARE_RESTORE = "PrepareRestore", "It prepares the data for an EtcdRestore, while the members keep running."
    STOP_CLUSTER = "StopCluster", "It stops all members, because an EtcdRestore replaces them."
    INSPECT_VOLUMES = "InspectVolumes", "It looks for the volume with the best log."
    START_CLUSTER = "StartCluster", "The old members have stopped, and the restored ones take their place."
    CANCEL_RESTORE = "CancelRestore", "The EtcdRestore was deleted: the cluster goes back to its old members."
    RETIRE_VOLUMES = "RetireVolumes", "It marks the volumes of a replaced cluster, so that etcd never starts on them."
    DISARM_ALARMS = "DisarmAlarms", "It clears an alarm whose cause is repaired, or that came with a backup."
    BOOTSTRAP = "Bootstrap", "It waits until the first members agree on a member list."
    RECORD_CLUSTER_ID = "RecordClusterID", "The cluster has bootstrapped, and its ID is saved."
    HIBERNATE = "Hibernate", "It stops all members, because `spec.replicas` is 0."
    HIBERNATED = "Hibernated", "Nothing: all members have stopped."
    HOLD_MEMBERS = "HoldMembers", "After a rollback, it keeps clients away, and stops members that may have newer data."
    KEEP_VOLUMES = "KeepVolumes", "It keeps claims that may be needed, or saves on them what it knows about their data."
    CHECK_VOLUMES = "CheckVolumes", "A member didn't start on its volume, so its next Pod checks the volume first."
    SYNC_MEMBERSHIP = "SyncMembership", "etcd's member list has changed, and the status follows it."
    SELECT_MEMBERS = "SelectMembers", "It decides which members join and which one is removed."
    SET_VERSION = "SetVersion", "New Pods run another version from now on."
    PREPARE_UPGRADE = "PrepareUpgrade", "Members write a snapshot, because the new version can't read old log entries."
    PREPARE_DOWNGRADE = "PrepareDowngrade", "etcd converts its data for the lower version."
    CLEAN_UP = "CleanUp", "It deletes the objects of removed members."
    APPLY_OBJECTS = (
        "ApplyObjects",
        "It creates or corrects Services, claims, the disruption budget and NetworkPolicies.",
    )
    UPDATE_SECRETS = "UpdateSecrets", "It creates CAs, issues and renews certificates, and updates Secrets."
    SYNC_USERS = "SyncUsers", "It changes etcd's users and roles, or enables or disables authentication."
    UPDATE_CAS = "UpdateCAs", "It renews a CA, or takes a rotation to its next stage."
    CHANGE_TLS = "ChangeTLS", "It takes the TLS modes to their next stage, or changes a member's peer URL."
    SET_VOLUME_RETENTION = "SetVolumeRetention", "It sets whether Kubernetes deletes the claims with the cluster."
    EXPAND_VOLUMES = "ExpandVolumes", "Kubernetes expands a volume."
    ENABLE_TRAFFIC = "EnableTraffic", "Members receive connections from the Service."
    CREATE_PODS = "CreatePods", "It creates missing Pods, and replaces Pods that can't work."
    ADD_MEMBER = "AddMember", "It adds a member to etcd as a learner."
    PROMOTE_LEARNER = "PromoteLearner", "It makes a learner a voter when it has caught up."
    REMOVE_LEARNER = "RemoveLearner", "It removes a learner that is no longer needed."
    REPLACE_MEMBER = "ReplaceMember", "It replaces a member that is lost."
    SCALE_DOWN = "ScaleDown", "It removes a member, because there are more than `spec.replicas`."
    REBALANCE = "Rebalance", "It starts or ends the move of a member away from a crowded node or zone."
    MOVE_LEADER = "MoveLeader", "It moves leadership away from a cordoned node."
    ROLLING_RESTART = "RollingRestart", "It restarts members with changed settings, one at a time."
    DEFRAGMENT = "Defragment", "It restarts one member at a time, and etcd defragments before it serves."
    COMPACT = "Compact", "It compacts all old revisions, because the database has reached its quota."
    COMPARE_HASHES = "CompareHashes", "It compares the members' data by their hashes."
    WAIT_FOR_MAINTENANCE = (
        "WaitForMaintenance",
        "A defragmentation waits, a rotation waits for other clusters, or all changes wait while the members differ.",
    )
    BACK_UP = "BackUp", "It creates an EtcdBackup, or deletes an old one."
    WAIT_FOR_BACKUP = "WaitForBackup", "An upgrade waits for its backup, or a rotation of the CAs for running ones."
    WAIT_FOR_APPLICATIONS = "WaitForApplications", "It waits until a user confirms that applications have certificates."
    WAIT_FOR_MEMBERS = "WaitForMembers", "It waits for members that are starting or don't respond."
    WAIT_FOR_NODE = "WaitForNode", "It waits up to `recovery.replaceAfter` for a lost node to come back."


WAITING_ACTIONS = frozenset(
    {
        Action.STABLE,
        Action.BLOCKED,
        Action.PAUSED,
        Action.DELETING,
        Action.HIBERNATED,
        Action.AWAIT_USER,
        Action.WAIT_FOR_MEMBERS,
        Action.WAIT_FOR_NODE,
        Action.WAIT_FOR_APPLICATIONS,
        Action.WAIT_FOR_BACKUP,
        Action.WAIT_FOR_MAINTENANCE,
    }
)
"""With these, the condition `Progressing` is False."""


class Reason(Word):
    """The reasons of conditions, except for `Blocked`."""

    SERVING = "Serving", "A quorum is healthy, and the client Service has a ready member."
    BOOTSTRAPPING = "Bootstrapping", "The cluster has not bootstrapped yet."
    RESTORING = "Restoring", "The cluster is being restored from a backup or from volumes."
    CHECKING_SOURCE = "CheckingSource", "The source of `bootstrap.adopt` has not passed the checks yet."
    ADOPTION_CANCELLED = "AdoptionCancelled", "The adoption was cancelled, so the cluster has no members."
    QUORUM_HEALTHY = "QuorumHealthy", "A quorum of voters is healthy."
    NO_QUORUM = "NoQuorum", "Too few voters are healthy."
    NO_READY_MEMBER = "NoReadyMember", "The client Service has no ready member."
    CONNECTIONS_FAIL = "ConnectionsFail", "New connections to members fail, although existing ones work."
    MEMBERS_UNREACHABLE = "MembersUnreachable", "No member responds to the operator."
    HIBERNATED = "Hibernated", "`spec.replicas` is 0."
    ALL_HEALTHY = "AllMembersHealthy", "All members are healthy."
    SOME_UNHEALTHY = "MembersUnhealthy", "Some members are unhealthy."
    TOO_FEW = "TooFewMembers", "There are fewer voters than `spec.replicas`, and losing one would lose the quorum."
    DATA_DIFFERS = "DataDiffers", "The hashes of the members differ."
    ALARM = "AlarmRaised", "etcd has raised an alarm."
    STABLE = "Stable", "Nothing changes."
    RECONCILING = "Reconciling", "The operator changes something."
    WAITING = "Waiting", "The operator waits for the result of a change."
    NOT_BLOCKED = "NotBlocked", "Nothing is blocked."
    ENABLED = "Enabled", "The operator can read nodes."
    NODES_FORBIDDEN = "NodesForbidden", "The operator isn't allowed to read nodes."
    DATA_ROLLED_BACK = "DataRolledBack", "A quorum has returned a lower revision than the operator had seen."
    DATA_MAY_BE_OLD = "DataMayBeOld", "The volumes may be old copies, and no restore has compared them yet."
    NO_ROLLBACK = "NoRollback", "No quorum has returned a lower revision than before."
    ROLLBACK_ACCEPTED = "RollbackAccepted", "A user has accepted the last rollback."
    BACKED_UP = "BackedUp", "Backups are recent, and one passed a restore test."
    NO_BACKUP_SETTINGS = "NotConfigured", "`spec.backup` is not set."
    BACKUPS_UNREADABLE = "BackupsUnreadable", "The operator can't read EtcdBackups or the EtcdBackupStore."
    STORE_NOT_FOUND = "StoreNotFound", "The EtcdBackupStore of `backup.storeName` doesn't exist."
    NO_BACKUP = "NoBackup", "There is no backup in the store yet."
    INVALID_SCHEDULE = "InvalidSchedule", "`backup.schedule` can't be used."
    BACKUP_FAILED = "BackupFailed", "The last backup failed."
    BACKUP_OVERDUE = "BackupOverdue", "The last backup is older than the schedule allows."
    RESTORE_FAILED = "RestoreTestFailed", "The last restore test failed."
    NOT_TESTED = "NotTested", "No recent backup has had a restore test."
    BACKUP_BLOCKED = "BackupBlocked", "A backup can't start, or doesn't get on."
    EARLIER_BACKUPS = "EarlierBackups", "The store has backups of an earlier cluster with this name."
    NOT_RESTORABLE = "NotRestorable", "A restore without `path` wouldn't take the last backup."
    STORE_NOT_CHECKED = "StoreNotChecked", "It isn't known which backup a restore would take."
    STREAMING = "Streaming", "The change stream is uploaded as it happens, and has a base snapshot."
    STREAM_NOT_RUNNING = "NotRunning", "The change stream's Pod isn't running, or an emergency has stopped it."
    STREAM_UNREACHABLE = "StreamUnreachable", "The Pod of the change stream doesn't respond to the operator."
    STORE_FAILING = "StoreFailing", "The change stream can't be uploaded."
    BEHIND = "Behind", "Recent writes may be missing from the change stream."
    GAP = "Gap", "The change stream has lost writes, and waits for a new base snapshot."
    NO_BASE = "NoBase", "There is no snapshot yet to which the change stream can be applied."
    STREAM_TEST_FAILED = "TestFailed", "The last restore test of the change stream failed."


class WarningReason(Word):
    """The reasons of `status.warnings`: problems that may cause trouble later."""

    MEMORY_LIMIT_TOO_LOW = "MemoryLimitTooLow", "A full database doesn't fit into the memory limit."
    VOLUME_TOO_SMALL = "VolumeTooSmall", "A volume may be full before the quota stops writes."
    QUOTA_ALMOST_FULL = "QuotaAlmostFull", "The database has reached 80% of its quota."
    FRAGMENTED = "Fragmented", "Much of the database is free space, and the operator doesn't defragment it."
    HASHES_NOT_COMPARED = "HashesNotCompared", "The last comparison of the members' data had no result."
    REVISION_NOT_SAVED = "RevisionNotSaved", "The operator's Lease has no room for the cluster's highest revision."
    UNEVEN_SPREAD = "UnevenSpread", "The loss of one node or zone would cost the quorum."
    RESTORE_IGNORED = "RestoreIgnored", "`bootstrap.restore` was set or changed after the cluster had started."
    SOURCE_STILL_RUNS = "SourceStillRuns", "The cluster was restored from a change stream that was still growing."
    STREAM_MISSING = "StreamMissing", "The cluster was restored from a backup whose change stream the store lacks."
    UNUSED_VOLUMES = (
        "UnusedVolumes",
        "A restore or a removed member has left volumes, which the operator never deletes.",
    )
    OLD_MEMBERS_MAY_RUN = "OldMembersMayRun", "Members of a replaced cluster may still run on unreachable nodes."
    CLIENT_USER_MISSING = "ClientUserMissing", "The restored etcd doesn't have the user of the client certificate."
    CLIENT_USER_UNMANAGED = "ClientUserUnmanaged", "`auth.defaultClient` has no effect on a user that was made by hand."
    KNOWN_DEFECT = "KnownDefect", "Members run a release of etcd with a known defect that affects data."
    PERMISSIONS_BYPASSABLE = "PermissionsBypassable", "Members run a release of etcd whose permissions can be bypassed."
    EARLIER_BACKUPS = "EarlierBackups", "The store has backups of an earlier cluster with this name."
    CA_EXPIRING = "CAExpiring", "A CA or a certificate expires soon, and hasn't been renewed."
    CA_ROTATION_WAITING = "CARotationWaiting", "A rotation waits until a user confirms that applications have reloaded."
    TLS_CHANGE_WAITING = "TLSChangeWaiting", "Members require client certificates only once a user has confirmed it."
    PLAINTEXT_ALLOWED = "PlaintextAllowed", "Members also accept clients without TLS."
    BACKUPS_LOST = "BackupsLost", "Backups were deleted, changed or archived in the store."
    BACKUP_KEYS_CHANGED = "BackupKeysChanged", "Some backups need a private key of earlier recipients."
    BACKUPS_NOT_PRUNED = "BackupsNotPruned", "The retention couldn't delete all that it should."
    BACKUPS_MISSED = "BackupsMissed", "Times of the schedule have passed without a backup."
    RETENTION_CHANGED = "RetentionChanged", "A changed retention is about to delete backups."
    MEMBER_DATA_DIFFERS = "MemberDataDiffers", "A backup has found a member with other data than the majority."
    BACKUP_NOT_COMPARED = "BackupNotCompared", "The source of the last backup couldn't be compared with another member."


class BlockReason(Word):
    """The reasons of the condition `Blocked` and of `status.plan.blocked`."""

    PAUSED = "Paused", "`spec.paused` is true."
    STALE_OBJECT = "StaleObject", "An object of a deleted cluster with the same name is in the way."
    NAME_CONFLICT = "NameConflict", "An object that doesn't belong to this cluster has a name that the operator needs."
    EARLIER_VOLUMES = "EarlierVolumes", "A deleted cluster with the same name has left volumes with data."
    STORE_UNAVAILABLE = "StoreUnavailable", "The store with the backup can't be reached, or there is no such store."
    BACKUP_NOT_FOUND = "BackupNotFound", "The store has no backup at the requested path."
    BACKUP_REJECTED = "BackupRejected", "The backup can't be restored with these settings."
    RESTORE_FAILED = "RestoreFailed", "The Pod that finds or restores the backup has failed."
    MEMBERS_MAY_RUN = "MembersMayRun", "A restore waits, because members on unreachable nodes may still have a quorum."
    NO_USABLE_VOLUME = "NoUsableVolume", "A restore from volumes finds none that it can use, or waits for one."
    CONSENT_MISSING = "ConsentMissing", "The source of an adoption doesn't have the consent key for this EtcdCluster."
    SOURCE_UNREACHABLE = "SourceUnreachable", "The operator can't reach the old members, or they can't reach a new one."
    SOURCE_UNHEALTHY = "SourceUnhealthy", "The source of an adoption has an unhealthy member, a learner or an alarm."
    SOURCE_REJECTED = "SourceRejected", "This etcd can't be adopted."
    SOURCE_MISMATCH = "SourceMismatch", "The spec doesn't fit the source of the adoption."
    SOURCE_CHANGED = "SourceChanged", "Someone else has changed the members or the authentication during an adoption."
    STATUS_LOST = "StatusLost", "The status lacks what the operator saved there."
    CA_UNUSABLE = "CAUnusable", "A CA is gone, expired, damaged, or an old copy."
    TLS_SECRET_UNUSABLE = "TLSSecretUnusable", "A Secret that `spec.tls` or `spec.auth` names is missing or invalid."
    TLS_CHANGE_REJECTED = (
        "TLSChangeRejected",
        "The requested TLS mode would open the cluster, or lock out the operator.",
    )
    DATA_LOST = "DataLost", "A member's data is gone, or about to be."
    DATA_ROLLED_BACK = "DataRolledBack", "Members have come back with older data."
    DATA_CORRUPTED = "DataCorrupted", "etcd can't use a member's data."
    VOLUME_CHECK_PENDING = "VolumeCheckPending", "A member didn't start on its volume, which will be checked."
    VERSION_REJECTED = "VersionRejected", "Members can't change to the requested version now."
    QUORUM = "QuorumAtRisk", "The change would leave too few healthy voters."
    NO_QUORUM = "NoQuorum", "No quorum of members can be reached."
    UNMANAGED_MEMBER = "UnmanagedMember", "etcd has a member that the operator didn't add."
    NODES_FORBIDDEN = (
        "NodesForbidden",
        "The operator isn't allowed to read nodes, so it can't tell whether one is lost.",
    )
    STALLED = "Stalled", "The operator has waited far longer than usual, for example for a finalizer or the network."
    ON_HOLD = "OnHold", "A change waits for the end of an emergency, such as a rollback, a restore or an adoption."
    CONFLICTING_PLANS = "ConflictingPlans", "A bug: the operator has planned two changes that are only safe alone."
    REJECTED_BY_ETCD = "RejectedByEtcd", "etcd rejects a change."
    REJECTED_BY_KUBERNETES = "RejectedByKubernetes", "The API server or an admission policy rejects a change."
    API_SERVER = "APIServerError", "The API server or an admission webhook fails or is slow."
    TARGET_UNREACHABLE = "TargetUnreachable", "The change stream doesn't cover the time or revision to restore."
    UNSCHEDULABLE = "Unschedulable", "Kubernetes finds no node for a Pod."
    IMAGE = "ImageUnavailable", "A node can't pull an image."
    VOLUME_UNAVAILABLE = "VolumeUnavailable", "Kubernetes can't provision, expand or attach a volume."
    VOLUME_REPLACEMENT_REQUIRED = "VolumeReplacementRequired", "A volume can only be changed by replacing the member."
    QUOTA = "QuotaTooSmall", "The database is larger than the requested quota."
    NO_SPACE = "NoSpace", "The database has reached its quota."
    CORRUPT = "CorruptAlarm", "Members have different data."
    DEFRAGMENTATION = "CannotDefragment", "A defragmentation is needed, but isn't safe."
    INVALID_WINDOW = "InvalidWindow", "`maintenance.window` never opens."
    CRASHING = "Crashing", "A container keeps exiting."
    CONTAINER_CONFIG_ERROR = "ContainerConfigError", "A container can't be created."
    NODE = "NodeUnavailable", "A node has evicted or rejected a Pod, or doesn't respond."
    INJECTED = "InjectedContainer", "A container that a webhook has added isn't ready."


def blocker_text(action: str, message: str) -> str:
    """Return an entry of `status.plan.blocked` as text. A message about the whole cluster needs no introduction."""
    return message if message.startswith("The cluster ") else f"can't {action}: {message}"
