"""etcd's users, roles and permissions, and the rules for changing them."""
