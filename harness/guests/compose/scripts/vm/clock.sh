# shellcheck shell=dash
# Reads the host's lines from stdin, and exits with 0 at `stop`. The VM's clocks stand still during
# each checkpoint and takeover, so the host sends its time (node/qemu/guest-clock.ts).
# Only adjtimex can add to the wall clock, and BusyBox does not offer that. Setting the clock could
# move it backwards, since any time may pass between reading and setting it.
# shellcheck disable=SC2016
PERL5LIB=/perl exec /perl/ld-linux-x86-64.so.2 --library-path /perl /perl/perl -e 'use strict;
  my ($gettimeofday, $adjtimex, $adj_setoffset) = (96, 159, 0x100);
  sub now_ms {
    syscall $gettimeofday, my $time = "\0" x 16, 0;
    my ($seconds, $micros) = unpack "q q", $time;
    1000 * $seconds + int $micros / 1000;
  }
  setpriority 0, 0, -20;
  $| = 1;
  while (<STDIN>) {
    exit 0 if /stop$/;
    my ($host_ms) = /^clock (\d{13})$/ or next;
    my $step = $host_ms - now_ms();
    my $timex = pack "L x68 q q x120", $adj_setoffset, int $step / 1000, $step % 1000 * 1000;
    syscall $adjtimex, $timex if $step > 0;
    print "clock ", now_ms(), "\n";
  }
  exit 1'
