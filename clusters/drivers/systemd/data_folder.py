"""The guard of a host's own data folder, which precedes every script there.

Without its disk, the folder would seem to have lost its volumes, and new ones would go
to the root disk. A file outside it therefore records its mount point, and no script
runs unless that is mounted and has the panel's subfolder.
"""

# `record_mount` runs at first contact. It runs again before a volume is created and in
# the host check, in case the data has been moved to a disk of its own.
GUARD = """
record_mount() {
    point=$(readlink -f "$data_folder")
    [ ! -d $volumes ] || point=$(readlink -f $volumes)
    until [ "$point" = / ] || mountpoint -q "$point"; do
        ! findmnt --fstab -M "$point" >/dev/null 2>&1 || fail fstab_unmounted "$point"
        point=$(dirname "$point")
    done
    [ "$point" != "$mount" ] || return 0
    mkdir -p $volumes $instances
    write "$mount_record.$$" "$point"
    sync -d "$data_folder" "$mount_record.$$"
    mv -T "$mount_record.$$" "$mount_record"
    sync -d $instances
    mount=$point
}
mount=
if [ -e "$mount_record" ]; then
    read -r mount <"$mount_record" || :
    # Looking for the subfolder comes first, because it triggers an automount.
    [ -d $volumes ] && { [ "$mount" = / ] || mountpoint -q "$mount"; } ||
        { need_root; fail unmounted "$volumes" "$mount_record" "$mount"; }
else
    need_root
    [ -d "$data_folder" ] || fail no_data_folder "$data_folder"
    need_reachable "$data_folder"
    record_mount
fi
"""
RECORD_MOUNT = '[ -z "$data_folder" ] || record_mount'
