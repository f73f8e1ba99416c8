# Becomes the service's first process, with the root, user, capabilities and environment that
# Docker would give it. It runs no file of the image but the service's command. Node cannot change
# its root or capabilities, and setpriv would have to be inside the image.
# Usage: exec.pl <root>
use strict;
use warnings;

my $PR_CAPBSET_DROP     = 24;
my $PR_SET_NO_NEW_PRIVS = 38;

sub words_of {
    my ($name) = @_;
    local $/ = "\0";
    open my $file, '<', "/tmp/boot/$name" or die "cannot read $name: $!\n";
    chomp(my @words = <$file>);
    return @words;
}

my ($root)  = @ARGV;
my %process = words_of('process');
my @command = words_of('command');
local %ENV = words_of('environment');

sub prctl {
    my ($option, $value) = @_;
    syscall(0 + $process{prctl}, $option, 0 + $value, 0, 0, 0) == 0 or die "prctl failed: $!\n";
    return;
}

# This /proc is still that of boot.sh, which sends the stop signal.
open my $pid, '>', '/dev/shm/pid' or die "cannot write the process id: $!\n";
print {$pid} readlink '/proc/self';
close $pid;

chroot $root           or die "cannot enter the image: $!\n";
chdir $process{folder} or die "cannot enter $process{folder}: $!\n";
prctl($PR_CAPBSET_DROP, $_) for split ' ', $process{dropped};
prctl($PR_SET_NO_NEW_PRIVS, 1) if $process{noNewPrivileges};

$( = $process{gid};
$) = "$process{gid} $process{groups}";
($<, $>) = ($process{uid}, $process{uid});
die "cannot become user $process{uid}: $!\n" if $< != $process{uid} || $> != $process{uid};

# A shell ignores these in its background jobs, and that is inherited.
local @SIG{qw(INT QUIT)} = ('DEFAULT', 'DEFAULT');
exec { $command[0] } @command or die "cannot run $command[0]: $!\n";
