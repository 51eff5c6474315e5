"""Converts users, roles and their changes from and to the messages of etcd's service Auth."""

from google.protobuf.message import Message

from etcd_operator.etcd import auth, rpc_pb2


def request_for(change: auth.AuthChange) -> tuple[str, Message]:  # noqa: PLR0911 - one for each kind
    """Return the name of the call that makes `change`, and its request."""
    match change:
        case auth.AddUser(user, password):
            options = rpc_pb2.AuthUserAddRequest.Options(no_password=password is None)
            return "UserAdd", rpc_pb2.AuthUserAddRequest(name=user, password=password, options=options)
        case auth.DeleteUser(user):
            return "UserDelete", rpc_pb2.AuthName(name=user)
        case auth.SetRole(user, role, granted):
            return "UserGrantRole" if granted else "UserRevokeRole", rpc_pb2.AuthUserRoleRequest(user=user, role=role)
        case auth.AddRole(role):
            return "RoleAdd", rpc_pb2.AuthName(name=role)
        case auth.DeleteRole(role):
            return "RoleDelete", rpc_pb2.AuthName(name=role)
        case auth.SetPermission(role, permission, granted):
            return _grant(role, permission) if granted else _revoke(role, permission)
        case auth.SetEnabled(enabled):
            return "AuthEnable" if enabled else "AuthDisable", rpc_pb2.Empty()


def _grant(role: str, permission: auth.Permission) -> tuple[str, Message]:
    kind = ("READ" if permission.read else "") + ("WRITE" if permission.write else "")
    granted = rpc_pb2.Permission(permType=kind, key=permission.key, range_end=permission.range_end)
    return "RoleGrantPermission", rpc_pb2.AuthRoleGrantPermissionRequest(name=role, perm=granted)


def _revoke(role: str, permission: auth.Permission) -> tuple[str, Message]:
    request = rpc_pb2.AuthRoleRevokePermissionRequest(role=role, key=permission.key, range_end=permission.range_end)
    return "RoleRevokePermission", request


def permission_of(found: rpc_pb2.Permission) -> auth.Permission:
    """Return a permission of a role."""
    read, write = found.permType != rpc_pb2.Permission.WRITE, found.permType != rpc_pb2.Permission.READ
    return auth.Permission(found.key, found.range_end, read=read, write=write)


def names_of(reply: rpc_pb2.AuthNamesResponse) -> tuple[str, ...]:
    """Return the names of users or roles as text. One that isn't UTF-8 can't be used in a request."""
    return tuple(name.decode(errors="replace") for name in reply.names)
