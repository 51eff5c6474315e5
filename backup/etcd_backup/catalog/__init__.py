"""Which backups a store has, how they are related, and which are still needed."""
