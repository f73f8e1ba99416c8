/**
 * The name relay: a Perl wrapper that intercepts a server's system calls with seccomp. It logs file
 * creations, renames and folder syncs, so that `UnsyncedNames` can undo the unsynced ones after a
 * power loss. A file that a rename replaces gets a second name in `replaced` until the rename is
 * durable.
 *
 * A record has six fields, each ended by a zero byte: kind, seconds, path, former path, inode, and
 * the second name of the replaced file. Paths are relative to the volume.
 */
import { spawnSync } from "node:child_process";
import { HAS_SYNC_RELAY, relayOf } from "../../../../node/block/sync-relay.ts";
import { WRITEBACK_MS } from "./torn-tails.ts";

/** open, openat, rename, renameat and renameat2. */
const SYSTEM_CALLS = process.arch === "x64" ? "2, 257, 82, 264, 316" : "-1, 56, -1, 38, 276";

/** The filter passes an open without O_CREAT. */
const SET_UP = `
  my ($open, $openat, $rename, $renameat, $renameat2) = (${SYSTEM_CALLS});
  my ($volume, $count, @replaced) = (shift, 0);
  open(my $log, ">>", shift) or die "name relay: $!\\n";
  my ($O_CREAT, $AT_FDCWD, $RENAME_EXCHANGE) = (0x40, -100, 2);
  my @hold_creation = (if_any_bit($O_CREAT, hold_call()), pass_call());
  my @tests = (
    (map { if_equal($_, hold_call()) } @syncs, $rename, $renameat, $renameat2),
    if_equal($open, load_argument(1), @hold_creation),
    if_equal($openat, load_argument(2), @hold_creation));
  sub record { syswrite($log, join("", map { "$_\\0" } $_[0], time, @_[1 .. 4])) }
  sub inside { index("$_[0]/", "$volume/") ? undef : substr($_[0], length $volume) }
  sub place {
    my ($pid, $fd, $address) = ($_[0], unpack("l", pack("q", $_[1])), $_[2]);
    open(my $memory, "<", "/proc/$pid/mem") or return undef;
    sysseek($memory, $address, 0) && sysread($memory, my $text, 4096) or return undef;
    my ($folder, $name) = $text =~ m{^([^\\0]*/)?([^/\\0]+)\\0} or return undef;
    my $base = $folder =~ m{^/} ? "root" : $fd == $AT_FDCWD ? "cwd" : "fd/$fd";
    chdir("/proc/$pid/$base/$folder") ? inside(readlink("/proc/self/cwd") . "/$name") : undef;
  }
  sub settle { @replaced = grep { !$_[0]->() || !unlink "$volume$_->[0]" } @replaced }`;

const SERVE = `
  if ($call == $open || $call == $openat) {
    my $path = place($pid, $call == $open ? ($AT_FDCWD, $args[0]) : @args[0, 1]);
    record("create", $path) if $path && !lstat "$volume$path";
  } elsif ($call == $sync || $call == $syncfs) {
    record("sync");
  } elsif (grep { $_ == $call } @syncs) {
    my $folder = -d "/proc/$pid/fd/$fd" && inside(readlink "/proc/$pid/fd/$fd");
    record("folder", $folder), settle(sub { $_->[1] eq $folder }) if $folder;
  } elsif ($call != $renameat2 || !($args[4] & $RENAME_EXCHANGE)) {
    @args = ($AT_FDCWD, $args[0], $AT_FDCWD, $args[1]) if $call == $rename;
    my ($from, $to) = (place($pid, @args[0, 1]), place($pid, @args[2, 3]));
    my $inode = $from && $to && (lstat "$volume$from")[1];
    if ($inode && -f _) {
      my $old = lstat("$volume$to") ? "/replaced/$$-" . ++$count : "";
      mkdir "$volume/replaced";
      push @replaced, [$old, $to =~ s{/[^/]*$}{}r, time] if $old && link "$volume$to", "$volume$old";
      record("rename", $to, $from, $inode, $old);
      settle(sub { $_->[2] < time - ${WRITEBACK_MS / 1_000} }) unless $count % 64;
    }
  }`;

export function withNameRelay(
  volume: string,
  log: string,
  command: readonly string[],
): readonly [string, ...string[]] {
  return ["perl", "-e", relayOf(SET_UP, SERVE), "--", volume, log, ...command];
}

/** It needs Perl, and a seccomp listener, which some container runtimes take for themselves. */
export function canRelayNames(path: string): boolean {
  if (!HAS_SYNC_RELAY) return false;
  const [perl, ...args] = withNameRelay("/nowhere", "/dev/null", ["true"]);
  return (
    spawnSync(perl, args, { env: { PATH: path }, stdio: "ignore", timeout: 10_000 }).status === 0
  );
}
