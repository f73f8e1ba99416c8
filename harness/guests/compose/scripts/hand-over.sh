# shellcheck shell=dash
# Runs once in a container of a member's own image, with its environment and command. It passes
# those on to the hosts, so no generated file holds a secret. A static BusyBox executes it, and no
# program of the image runs.
# Usage: hand-over.sh <member> <a name for its image, or "" if another member copies it> <command>...
set -eu
# shellcheck disable=SC3040 # BusyBox has it.
set -o pipefail
own=/.faultline/members/$1
image=$2
roots=/.faultline/roots
shift 2
# No host runs yet, which could add the remedy.
trap '[ $? = 0 ] || echo "The image was not copied. Free space on the Docker engine (docker system df), and start again." >&2' EXIT

# A host may be reading the file.
store() {
  cat >"$own/$1.new"
  mv "$own/$1.new" "$own/$1"
}

mkdir -p "$own"
# The shell has changed its own variables already. These are the ones that Docker set.
store environment <"/proc/$$/environ"
for word; do printf '%s\0' "$word"; done | store command
printf %s "$PWD" | store folder
store limits </proc/self/limits
{ cat /proc/self/attr/apparmor/current || cat /proc/self/attr/current || :; } 2>/dev/null | store confinement
[ -e /.faultline-instance ] || cat /proc/sys/kernel/random/uuid >/.faultline-instance
store instance </.faultline-instance
[ -n "$image" ] || exit 0

# Docker fills only an empty volume with the image's files, when it creates the container.
finish() {
  echo "$digest" >"$roots/names/$image"
  printf %s "$digest" | store root
  printf %s "$digest" >/.faultline-digest
  [ ! -d /.faultline-volumes ] || find /.faultline-volumes -mindepth 2 -maxdepth 2 -exec rm -rf {} +
  exit 0
}
# A container keeps its image, and its first start has emptied the volumes.
if digest=$(cat /.faultline-digest 2>/dev/null) && [ -d "$roots/whole/$digest" ]; then finish; fi

# Usage: image_files <find's expression>. It skips what Docker and Faultline have added.
image_files() {
  find . \( -path ./proc -o -path ./sys -o -path ./dev -o -path './.faultline*' -o -path ./.dockerenv \
    -o -path ./etc/hostname -o -path ./etc/hosts -o -path ./etc/mtab -o -path ./etc/resolv.conf \
    \) -prune -o "$@"
}

# Reproducible builds fix each file's modification time, so the digest takes its change time. The
# image's volumes are fresh copies, where only the former is stable.
cd /
digest=$({
  image_files -print0 | xargs -0 stat -c '%d %f %s %Y %Z %u:%g %N' |
    awk '{ $1 = $5 = ""; if ($2 !~ /^8/) $3 = $4 = ""; print }'
  image_files -xdev -type f -print0 | xargs -0 -r stat -c '%Z %n'
} | sort | sha256sum | cut -c1-24)

echo "$digest" >"$roots/names/$image"
if [ ! -d "$roots/whole/$digest" ]; then
  partial=$(mktemp -dp "$roots/partial")
  mkdir "$partial/root"
  find . -mindepth 1 -maxdepth 1 ! -name proc ! -name sys ! -name dev ! -name '.faultline*' -print0 |
    xargs -0 cp -a -t "$partial/root"
  sync -f "$partial"
  # Another run may have copied the same image meanwhile.
  mv -T "$partial/root" "$roots/whole/$digest" || [ -d "$roots/whole/$digest" ]
  rm -rf "$partial"
fi
finish
