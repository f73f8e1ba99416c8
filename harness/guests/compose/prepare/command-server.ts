/**
 * The program that runs the commands of a run's clients in the members. It runs beside the
 * supervisor, and takes one request on each connection. ../commands.ts is its client.
 * Its argument is the path of its socket, or in the VM its port.
 */
import { PROCESSES } from "../../../docker/commands/processes.ts";
import { PLAN, RUN } from "../manifest/layout.ts";

export const COMMAND_SERVER = String.raw`${PROCESSES}
my ($AF_UNIX, $AF_INET, $SOCK_STREAM, $WNOHANG, $TCP, $NODELAY) = (1, 2, 1, 1, 6, 1);
# The address of the VM's host, from which the switches' connections come.
my $HOST = pack "C4", 10, 0, 2, 2;
my $PLAN = "${PLAN}";
my $RUN = "${RUN}";

sub read_exactly {
  my ($length) = @_;
  my $bytes = "";
  while (length($bytes) < $length) {
    my $more = read_some \*STDIN, $length - length $bytes;
    exit if !length $more;
    $bytes .= $more;
  }
  return $bytes;
}

sub read_field { read_exactly unpack "N", read_exactly 4 }

# Returns crun's process, and the pipes of the command's output by their kind of frame.
sub start {
  my ($name, $files, $arguments, $environment, $input) = @_;
  my ($head, $middle, $tail) = split /\0/, read_file "$PLAN/members/$name/command";
  for ([json => "$head$arguments$middle$environment$tail"], [input => $input]) {
    open my $file, ">", "$files.$_->[0]" or die "has no room for the command: $!\n";
    write_all $file, $_->[1] or die "has no room for the command: $!\n";
  }
  pipe my $output, my $output_end;
  pipe my $errors, my $errors_end;
  # Its user must be able to open /dev/stdin and /dev/stdout.
  chmod 0666, $output_end, $errors_end, "$files.input";
  my $crun = fork() // die "cannot start the command: $!\n";
  return $crun, { o => $output, e => $errors } if $crun;
  $SIG{PIPE} = "DEFAULT";
  open STDIN, "<", length $input ? "$files.input" : "/dev/null";
  open STDOUT, ">&", $output_end;
  open STDERR, ">&", $errors_end;
  exec "crun", "--root", "$RUN/crun", "--cgroup-manager=disabled", "exec",
    "--pid-file", "$files.pid", "--process", "$files.json", $name;
  exit 1;
}

# Passes on what the pipes hold. Returns how many had something, or -1 if the client has given up.
sub relay {
  my ($pipes, $wait_seconds) = @_;
  my $ready = "";
  vec($ready, fileno $_, 1) = 1 for \*STDIN, values %$pipes;
  my $count = select $ready, undef, undef, $wait_seconds;
  return 1 if $count < 0;
  return -1 if vec $ready, fileno STDIN, 1;
  for my $kind (grep { vec $ready, fileno $pipes->{$_}, 1 } keys %$pipes) {
    my $bytes = read_some $pipes->{$kind};
    if (!length $bytes) { delete $pipes->{$kind} } elsif (!reply $kind, $bytes) { return -1 }
  }
  return $count;
}

# The command's first process is an init that adopts and collects the others. If the member's own
# first process collected one that was killed, PostgreSQL would take that for a crash.
sub end_command {
  my ($init, $files, $crun) = @_;
  my $leader;
  until (($leader = read_file "$files.pid") || waitpid $crun, $WNOHANG) {
    select undef, undef, undef, 0.005;
  }
  return if !$leader;
  my @stopped = stop_command $init, $leader;
  # An init that was stopped before its fork has yet to start the program.
  kill_all @stopped > 1 ? grep { $_ != $leader } @stopped : @stopped;
  kill "CONT", $leader;
}

sub run {
  my ($init, $name, $files, $seconds, @command) = @_;
  my $deadline = time() + $seconds;
  my ($crun, $pipes) = start $name, $files, @command;
  until (waitpid $crun, $WNOHANG) {
    next if relay($pipes, %$pipes ? 0.05 : 0.002) >= 0 && time() <= $deadline;
    end_command $init, $files, $crun;
    die "was told to end the command\n";
  }
  my $status = $?;
  # A process in the background may keep the pipes open, and go on writing.
  for (1 .. 16) { last if relay($pipes, 0) <= 0 }
  die "stopped meanwhile\n" if !is_alive $init;
  die "could not start the command\n" if $status & 127 || !-s "$files.pid";
  return $status >> 8;
}

sub serve {
  my ($verb, $name, $seconds, @rest) = map { read_field } 1 .. unpack "N", read_exactly 4;
  my $init = read_file "$RUN/members/$name/pid";
  return reply "x", "is not running" if !is_alive $init;
  if ($verb eq "inspect") {
    my $folder = $rest[0] =~ m{^/} ? "" : read_file("$PLAN/members/$name/folder") . "/";
    return inspect $init, $folder . $rest[0], $seconds;
  }
  my $files = "$RUN/commands/$$";
  my $status = eval { run $init, $name, $files, $seconds, @rest };
  unlink map { "$files.$_" } qw(json input pid);
  reply defined $status ? ("s", $status) : ("x", $@ =~ s/\n$//r);
}

sub open_server {
  my ($place, $is_port) = @_;
  socket my $server, $is_port ? $AF_INET : $AF_UNIX, $SOCK_STREAM, 0 or die "socket: $!";
  if ($is_port) {
    setsockopt $server, $TCP, $NODELAY, 1;
    bind $server, pack "S n x12", $AF_INET, $place or die "bind: $!";
  } else {
    unlink $place;
    bind $server, pack "S Z108", $AF_UNIX, $place or die "bind: $!";
    # Only the cluster's own user can enter its folder.
    chmod 0666, $place;
  }
  listen $server, 128 or die "listen: $!";
  return $server;
}

mkdir "$RUN/commands", 0700;
my $is_port = $ARGV[0] !~ m{^/};
my $server = open_server $ARGV[0], $is_port;
$SIG{CHLD} = $SIG{PIPE} = "IGNORE";
while (1) {
  my $peer = accept my $client, $server or next;
  # A member could reach the port too.
  next if $is_port && substr($peer, 4, 4) ne $HOST;
  next if fork() // 1;
  $SIG{CHLD} = "DEFAULT";
  close $server;
  open STDIN, "<&", $client;
  open STDOUT, ">&", $client;
  serve;
  exit;
}
`;
