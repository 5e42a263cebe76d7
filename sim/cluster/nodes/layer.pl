# Runs on a node, and writes the saved files of a container into its successor, which is created and not yet started:
# perl layer.pl NEXT TASK. See restarts.sh for the first folder; the second is the runtime's.
# Prints the files that it leaves out since they say that a process runs, and fails unless all others arrive.
use strict;
use warnings;

my ($next, $task) = @ARGV;
# "upper" is an overlay's upper directory as it was. "layer" is of release 0.7.0, where .wh.NAME says that NAME is deleted.
my $has_marks = -d "$next/files/layer";
my $saved = $has_marks ? "$next/files/layer" : "$next/files/upper";
exit 0 unless -d $saved;
my $root = "$task/rootfs";
my $LGETXATTR = `uname -m` =~ /x86_64/ ? 192 : 9;
my $HIGHEST_PID = 2**22;

sub content { open my $file, '<:raw', $_[0] or return ''; local $/; <$file> // '' }

sub names { opendir my $folder, $_[0] or die "$_[0]: $!\n"; sort grep { !/\A\.\.?\z/ } readdir $folder }

sub has_attribute { my ($path, $name) = ($_[0], "trusted.overlay.$_[1]"); syscall($LGETXATTR, $path, $name, 0, 0) >= 0 }

my $pid = content("$task/init.pid");
my %is_mount_point = map { (split / /)[4] =~ s/\\([0-7]{3})/chr oct $1/ger => 1 } split /\n/, content("/proc/$pid/mountinfo");
my @in_use = (keys %is_mount_point, readlink("/proc/$pid/cwd") // ());
my $probes = content("$next/probes");

# Deletes what the image has there. To delete a mount point would undo the mount.
sub hide {
  my ($path) = @_;
  return if $is_mount_point{$path} || !lstat "$root$path";
  if (grep { index("$_/", "$path/") == 0 } @in_use) {
    hide("$path/$_") for -d _ ? names("$root$path") : ();
  } elsif (-d _) {
    system('rm', '-rf', '--', "$root$path") == 0 or die "$path could not be deleted\n";
  } else {
    unlink "$root$path" or die "$path: $!\n";
  }
}

# A program does not start beside such a file, or is Ready too early.
sub says_that_a_process_runs {
  my ($path, $size_bytes) = @_;
  my $is_a_lock = $path =~ m{[./-](?:pid|lock)\z};
  if (!$size_bytes) {
    return $probes =~ m{\Q$path\E(?![\w./-])} || ($is_a_lock && $path =~ m{\A/(?:tmp|run|var/lock)/});
  }
  return 0 unless $is_a_lock && $size_bytes < 256;
  # PostgreSQL adds its data directory and more.
  return content("$saved$path") =~ m{\A *-?(\d+)(?:\s*\z|\n/)} && $1 <= $HIGHEST_PID;
}

my @given;

# $is_in_root: whether the new container has this directory already, and behind no link.
sub walk {
  my ($directory, $is_in_root) = @_;
  for my $name (names("$saved$directory")) {
    my $path = "$directory/$name";
    next if $is_mount_point{$path};
    my ($device, $size_bytes) = (lstat "$saved$path")[6, 7];
    if (-S _) {
      next;
    } elsif (-c _ && !$device) {  # a whiteout
      hide($path) if $is_in_root;
    } elsif ($has_marks && -f _ && !$size_bytes && $name =~ /\A\.wh\.(?!\.\.?\z)(.+)/s) {
      hide("$directory/$1") if $is_in_root;
    } elsif (-d _) {
      hide($path) if $is_in_root && has_attribute("$saved$path", 'opaque');
      push @given, $path;
      walk($path, $is_in_root && lstat("$root$path") && -d _);
    } elsif (-f _ && has_attribute("$saved$path", 'metacopy')) {  # the image has its data
      my ($mode, $user, $group) = (lstat "$saved$path")[2, 4, 5];
      next unless $is_in_root && lstat("$root$path") && -f _;
      chown $user, $group, "$root$path" and chmod $mode & 07777, "$root$path" or die "$path: $!\n";
    } elsif (-f _ && says_that_a_process_runs($path, $size_bytes)) {
      print $path =~ tr/\n/ /r, "\n";
    } else {
      push @given, $path;
    }
  }
}

walk('', 1);
exit 0 unless @given;

my $TAR = 'tar --format=posix --numeric-owner --acls --xattrs --xattrs-include="user.*" --xattrs-include=security.capability';
my $COPY = qq{$TAR -C "\$1" --sparse --no-recursion --null -T - -cf - | $TAR -C "\$2" --warning=no-timestamp -xpf -};
open my $copy, '|-', 'bash', '-o', 'pipefail', '-c', $COPY, 'bash', $saved, $root or die "tar: $!\n";
print $copy ".$_\0" for @given;
close $copy or die "its files could not be copied\n";

# Its type and mode, its owner, and unless it is a directory its size and its time.
sub facts { my @status = lstat $_[0] or return 'missing'; join ' ', @status[2, 4, 5], -d _ ? () : @status[7, 9] }

facts("$saved$_") eq facts("$root$_") or die "$_ differs from its copy\n" for @given;
