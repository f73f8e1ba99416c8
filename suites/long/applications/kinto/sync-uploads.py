"""Syncs each upload and its folder, right after the plugin has copied it."""
import os
import shutil

copy = shutil.copyfileobj


def copy_and_sync(source, target, *rest):
    copy(source, target, *rest)
    if not str(getattr(target, "name", "")).startswith("/uploads/"):
        return
    target.flush()
    os.fsync(target.fileno())
    folder = os.open(os.path.dirname(target.name), os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


shutil.copyfileobj = copy_and_sync
