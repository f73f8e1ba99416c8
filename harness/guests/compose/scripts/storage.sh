# shellcheck shell=dash disable=SC2154 # supervisor.sh sets variables.
# The steps with which a plan lays out the mirrored volume. Each may be interrupted and repeated.

is_empty() { [ -z "$(ls -A "$1" 2>/dev/null)" ]; }

# Gives an overlay's upper folder the owner and mode of its lower one, which it hides.
create_upper() {
  [ ! -d "$2" ] || return 0
  mkdir -p "$data/work/new" "${2%/*}"
  chown "${3:-$(stat -c %u:%g "$1")}" "$data/work/new"
  chmod "$(stat -c %a "$1")" "$data/work/new"
  mv -T "$data/work/new" "$2"
}

# Usage: overlay <lower> <upper> <name>. Its options could not hold a path with a comma.
overlay() {
  mkdir -p "$data/work/$3" "$run/overlays/$3"
  ln -s "$2" "$run/overlays/$3.upper"
  mount -t overlay -o nodev,index=off,metacopy=off,redirect_dir=on \
    -o "lowerdir=$1,upperdir=$run/overlays/$3.upper,workdir=$data/work/$3" overlay "$run/overlays/$3"
}

# Usage: migrate <member> <old folder> <volume>. Releases up to 0.9.0 protected one service, and
# stored each of its volumes under the path in its container. A volume with files is never replaced.
migrate() {
  if [ "$1" != "$labelled" ] || [ ! -d "$data/$2" ]; then return; fi
  if ! is_empty "$data/volumes/$3"; then
    say "$1" "uses the volume $3, and leaves the other copy in the folder $2"
    return
  fi
  mkdir -p "$data/volumes"
  [ ! -d "$data/volumes/$3" ] || rmdir "$data/volumes/$3"
  mv -T "$data/$2" "$data/volumes/$3"
  sync -f "$data"
  say "$1" "moved its data to the volume $3"
}

# Usage: layer <member> <digest of its image and settings> <root>
layer() {
  local own="$data/layers/$1"
  if [ -d "$own" ] && [ ! -e "$own/$2" ]; then
    rm -rf "$data/work/dropped"
    mv "$own" "$data/work/dropped"
    rm -rf "$data/work/dropped"
    say "$1" "its image or settings have changed, so its files outside volumes were dropped"
    report "$1" recreated
  fi
  if [ ! -d "$own" ]; then mkdir -p "$data/work" "$own/$2"; fi
  create_upper "$3" "$own/files"
  overlay "$3" "$own/files" "root-$1"
}

# Usage: volume <member> <volume> <the image's folder, or ""> <owner, or "">
# As under Docker, a new container fills an empty volume with its image's files.
volume() {
  local folder="$data/volumes/$2"
  if [ -d "$folder" ]; then
    if [ -e "$data/layers/$1/set-up" ] || ! is_empty "$folder"; then return; fi
  fi
  mkdir -p "$folder"
  if [ -n "$3" ]; then
    rm -rf "$data/work/seed"
    cp -a "$3" "$data/work/seed"
    sync -f "$data"
    rmdir "$folder"
    mv -T "$data/work/seed" "$folder"
  fi
  [ -z "$4" ] || chown -R "$4" "$folder"
}

# Usage: bound_folder <name> <the user's folder> <its place under binds> <its owner if it is empty>
bound_folder() {
  if is_empty "$2"; then create_upper "$2" "$data/binds/$3" "$4"; fi
  create_upper "$2" "$data/binds/$3"
  overlay "$2" "$data/binds/$3" "$1"
}

# Usage: link_folder <link> <volume> <folder in an overlay>. A bound folder that was once replaced
# by a volume stays one, since the user's older files must not appear among its data.
link_folder() {
  local folder="$data/volumes/$2"
  [ -d "$folder" ] || folder=$run/overlays/$3
  [ -e "$folder" ] || mkdir -p "$folder"
  ln -s "$folder" "$1"
}

# Usage: bound_file <member> <the user's file> <name>. As in an overlay, the copy follows the user's
# file until the guest changes it.
bound_file() {
  local own="$data/files/$3"
  if cmp -s "$2" "$own/original"; then return; fi
  if [ -e "$own/original" ] && ! cmp -s "$own/original" "$own/copy"; then
    say "$1" "has written to the bound file $3, and keeps that version"
    return
  fi
  rm -f "$own/original"
  mkdir -p "$own"
  sync -f "$data"
  cp -p "$2" "$own/copy"
  cp "$2" "$own/new"
  sync -f "$data"
  mv "$own/new" "$own/original"
}
