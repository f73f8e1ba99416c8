/**
 * Makes every sync call effective on fuse2fs, which flushes only for a file that is open for
 * writing. It reports success and does nothing for a folder, a read-only descriptor, `syncfs` and
 * `sync`, so a correct program would lose acknowledged writes.
 *
 * A seccomp filter holds each sync call while a relay process syncs a writable file of the volume,
 * which flushes all of it. Unlike a preloaded library, that also covers static programs. The relay
 * is in Perl because Node cannot make these system calls. It shares the descriptor table until the
 * program's exec, which hands it the filter's listener, and it ends with the filter's last process.
 */

/** clone, prctl, seccomp, ppoll, ioctl, fsync, fdatasync, syncfs and sync. */
const SYSTEM_CALLS: Partial<Record<NodeJS.Architecture, string>> = {
  x64: "56, 157, 317, 271, 16, 74, 75, 306, 162",
  arm64: "220, 167, 277, 73, 29, 82, 83, 267, 81",
};

export const HAS_SYNC_RELAY = process.arch in SYSTEM_CALLS;

/**
 * The steps of a seccomp filter. Each returns instructions of classic BPF: an operation, how many
 * instructions to skip if its test is true and if it is false, and an operand.
 */
const FILTER_STEPS = `
  my ($LOAD, $IF_EQUAL, $IF_ANY_BIT, $RETURN) = (0x20, 0x15, 0x45, 0x06);
  my ($ALLOW, $NOTIFY, $CALL_AT, $ARGUMENTS_AT) = (0x7fff0000, 0x7fc00000, 0, 16);
  sub instruction { pack("SCCL", @_) }
  sub load_call { instruction($LOAD, 0, 0, $CALL_AT) }
  sub load_argument { instruction($LOAD, 0, 0, $ARGUMENTS_AT + 8 * $_[0]) }
  sub if_equal { my $value = shift; instruction($IF_EQUAL, 0, scalar @_, $value), @_ }
  sub if_any_bit { my $bits = shift; instruction($IF_ANY_BIT, 0, scalar @_, $bits), @_ }
  sub pass_call { instruction($RETURN, 0, 0, $ALLOW) }
  sub hold_call { instruction($RETURN, 0, 0, $NOTIFY) }`;

/**
 * A Perl program that runs the rest of its arguments under a relay.
 * @param setUp defines `@tests`, filter steps on the call's number. A call that none holds passes.
 * @param serve runs for each held call, and may set `$error`
 */
export const relayOf = (setUp: string, serve: string): string => `use strict;
  my ($clone, $prctl, $seccomp, $ppoll, $ioctl, @syncs) = (${SYSTEM_CALLS[process.arch]});
  my ($fsync, undef, $syncfs, $sync) = @syncs;
  my ($CLONE_FILES, $NO_NEW_PRIVS, $SET_FILTER, $LISTENER, $KILLABLE) = (0x400, 38, 1, 8, 32);
  my ($RECEIVE, $SEND, $CONTINUE, $POLLIN, $POLLERR) = (0xc0502100, 0xc0182101, 1, 1, 8);
  ${FILTER_STEPS}
  ${setUp}
  pipe(my $from, my $to) or die "sync relay: $!\\n";
  my $child = syscall($clone, $CLONE_FILES, 0, 0, 0, 0);
  $child >= 0 or die "sync relay: $!\\n";
  if ($child) {
    my $filter = join("", load_call(), @tests, pass_call());
    my $program = pack("S x6 P", length($filter) / 8, $filter);
    syscall($prctl, $NO_NEW_PRIVS, 1, 0, 0, 0);
    my $listener = syscall($seccomp, $SET_FILTER, $LISTENER | $KILLABLE, $program);
    $listener = syscall($seccomp, $SET_FILTER, $LISTENER, $program) if $listener < 0;
    $listener >= 0 or die "sync relay: seccomp: $!\\n";
    syswrite($to, pack("l", $listener));
    exec { $ARGV[0] } @ARGV;
    print STDERR "$ARGV[0]: $!\\n";
    exit 127;
  }
  $0 = "faultline sync relay";
  $SIG{$_} = "IGNORE" for qw(HUP INT QUIT TERM);
  sysread($from, my $bytes, 4) or exit;
  my $listener = unpack("l", $bytes);
  for (;;) {
    my ($poll, $notice) = (pack("lss", $listener, $POLLIN, 0), "\\0" x 80);
    syscall($ppoll, $poll, 1, 0, 0, 0) > 0 or next;
    (unpack("lss", $poll))[2] & ~($POLLIN | $POLLERR) and exit;
    syscall($ioctl, $listener, $RECEIVE, $notice) == 0 or next;
    my ($id, $pid, $call, $fd, @args) = unpack("a8 L x4 l x12 l X4 q6", $notice);
    my $error = 0;
    ${serve}
    my $reply = pack("a8 q l L", $id, 0, -$error, $error ? 0 : $CONTINUE);
    syscall($ioctl, $listener, $SEND, $reply);
  }`;

const SYNC_RELAY = relayOf(
  `open(my $file, "+<", shift) or die "sync relay: $!\\n";
  my $volume = (stat $file)[0];
  my @tests = map { if_equal($_, hold_call()) } @syncs;`,
  `my $link = "/proc/$pid/fd/$fd";
  my $isHonoured = $call != $syncfs && (lstat $link)[2] & 0200;
  my $isNeeded = $call == $sync || !$isHonoured && ((stat $link)[0] // $volume) == $volume;
  $error = 0 + $! if $isNeeded && syscall($fsync, fileno $file) < 0;`,
);

/** @param file any writable file on the volume */
export function withSyncRelay(file: string, command: readonly string[]): readonly string[] {
  return ["perl", "-e", SYNC_RELAY, "--", file, ...command];
}
