/**
 * Perl that looks at a service's files and ends its processes from outside, so that its image needs
 * no program. It runs as root, in a PID namespace above the service's. `$init` is the service's first
 * process, and frames.ts reads the replies. The VM of Level 3 has no Node, and no module but `strict`.
 */
export const PROCESSES = String.raw`use strict;

my ($ENOENT, $EINTR, $ENOTDIR) = (2, 4, 20);
my $CHUNK_BYTES = 1 << 18;
my $SHORT_BYTES = 1 << 12;
my $NOT_RUNNING = "is not running";

# A host that freezes its guest interrupts every call that blocks.
sub write_all {
  my ($handle, $bytes) = @_;
  for (my $done = 0; $done < length $bytes;) {
    my $count = syswrite $handle, $bytes, $CHUNK_BYTES, $done;
    return 0 if !defined $count && $! != $EINTR;
    $done += $count;
  }
  return 1;
}

sub read_some {
  my ($handle, $length) = @_;
  my $bytes = "";
  until (defined sysread $handle, $bytes, $length // $CHUNK_BYTES) { return undef if $! != $EINTR }
  return $bytes;
}

sub reply { write_all \*STDOUT, pack "a N/a*", @_ }

sub read_file {
  open my $file, "<", $_[0] or return "";
  local $/;
  return <$file> // "";
}

# A process loses its root before the kernel kills the others of its namespace.
sub is_alive { $_[0] && defined readlink "/proc/$_[0]/root" }

# Adds up the words of each sector, and chains those sums. Zeros alone leave it at 0.
sub checksum {
  my ($sum, $bytes) = @_;
  return $sum if !$sum && $bytes !~ /[^\0]/;
  $sum = 1 + ($sum * 48271 + unpack("%64Q*", $_ . "\0" x 7) % 4294967291) % 4294967291
    for unpack "(a512)*", $bytes;
  return $sum;
}

# As PathContent describes it. A text of one chunk is summed without its ids, dates and times.
sub content_of {
  my ($path) = @_;
  open my $file, "<:raw", $path or return $! == $ENOENT ? undef : die "cannot read $path: $!\n";
  my $read = sub { read_some($file) // die "cannot read $path: $!\n" };
  my $bytes = $read->();
  my ($sum, @ids) = (0);
  if (length $bytes < $CHUNK_BYTES && $bytes !~ /\0/) {
    return $bytes if length $bytes <= $SHORT_BYTES && utf8::decode(my $copy = $bytes);
    $bytes =~ s/(?<!\d)(1[0-4]\d{8})(?!\d)/push @ids, $1; "id"/ge;
    $bytes =~ s/\d{4}-\d\d-\d\d|\d\d:\d\d:\d\d(\.\d+)?/time/g;
  }
  for (; $bytes ne ""; $bytes = $read->()) { $sum = checksum $sum, $bytes }
  return $sum ? join " ", sprintf("%x", $sum), @ids : "";
}

# A link is not followed: its content is its target. A file that vanishes meanwhile is left out.
sub list_files {
  my ($root) = @_;
  my @folders = ("");
  my $listing = "";
  while (defined(my $folder = pop @folders)) {
    my $entries;
    if (!opendir $entries, "$root/$folder") {
      next if $! == $ENOENT;
      die "cannot list $root/$folder: $!\n";
    }
    for my $name (map { "$folder$_" } grep { $_ ne "." && $_ ne ".." } readdir $entries) {
      my $path = "$root/$name";
      my $size = (lstat $path)[7];
      if (!defined $size) {
        die "cannot list $root/$folder: $!\n" if $! != $ENOENT;
      } elsif (-d _) {
        push @folders, "$name/";
      } else {
        my $content = (-f _ ? content_of $path : readlink($path) // "") // next;
        $listing .= "$name\0$size\0$content\0";
        reply "o", substr $listing, 0, $CHUNK_BYTES, "" or exit if length $listing > $CHUNK_BYTES;
      }
    }
  }
  reply "o", $listing or exit;
  return "";
}

# Where the path's links lead, or nothing if it is no link. Linux follows at most 40.
sub target_of {
  my ($path) = @_;
  for (1 .. 40) {
    my $link = readlink($path) // last;
    $path = $link =~ m{^/} ? $link : ($path =~ s{[^/]*\z}{}r) . $link;
  }
  return $path eq $_[0] ? "" : $path;
}

sub send_file {
  my ($path) = @_;
  open my $file, "<:raw", $path or die "cannot read $path: $!\n";
  while (1) {
    my $bytes = read_some($file) // die "cannot read $path: $!\n";
    return if $bytes eq "";
    reply "o", $bytes or exit;
  }
}

sub look_at {
  my ($path) = @_;
  if (!stat $path) {
    return "a", "" if $! == $ENOENT || $! == $ENOTDIR;
    die "cannot read $path: $!\n";
  }
  return "d", list_files $path if -d _;
  die "has neither a file nor a folder at $path\n" if !-f _;
  send_file $path;
  return "f", target_of $path;
}

# The process takes the service's root, so no link leads out of it. It must end afterwards.
sub inspect {
  my ($init, $path, $seconds) = @_;
  alarm $seconds;
  my $proc;
  return reply "x", $NOT_RUNNING
    if !(opendir($proc, "/proc") && is_alive($init) && chroot "/proc/$init/root");
  chdir "/";
  my @result = eval { look_at $path };
  @result = ("x", $@ =~ s/\n$//r) if !@result;
  # The mounts of a service that has ended are detached, so its files may have seemed absent.
  chdir $proc;
  reply(defined readlink("$init/root") ? @result : ("x", "stopped meanwhile"));
}

# Returns the state, the parent and the session.
sub facts_of { (split " ", read_file("/proc/$_[0]/stat") =~ s/.*\) //sr)[0, 1, 3] }

# Stops a command's processes, so that none can start another, and returns them. An orphan is known
# by its session, or by the command's marker in its environment.
sub stop_command {
  my ($init, $leader, $marker) = @_;
  my $space = readlink("/proc/$init/ns/pid") // return;
  my (%stopped, %sessions);
  $sessions{$leader} = 1 if $leader;
  for (my $before = -1; $before != keys %stopped;) {
    $before = keys %stopped;
    opendir my $proc, "/proc";
    for my $pid (grep { /^\d+$/ && $_ != $init && !$stopped{$_} } readdir $proc) {
      my (undef, $parent, $session) = facts_of $pid;
      if (!$stopped{$parent}) {
        next if readlink("/proc/$pid/ns/pid") ne $space;
        my $is_marked = $marker && index(read_file("/proc/$pid/environ"), $marker) >= 0;
        next if !($pid == $leader || $sessions{$session} || $is_marked);
      }
      kill "STOP", $pid;
      $stopped{$pid} = 1;
      $sessions{$session} = 1 if $session;
    }
  }
  return keys %stopped;
}

# A process that waits for a hung disk outlasts the second that this waits.
sub kill_all {
  my @left = @_;
  kill "KILL", @left;
  for (1 .. 200) {
    @left = grep { (facts_of $_)[0] =~ /[^ZX]/ } @left or last;
    select undef, undef, undef, 0.005;
  }
}
`;
