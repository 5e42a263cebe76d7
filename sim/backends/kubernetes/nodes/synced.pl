# Runs on a node, and writes a developer's files into containers: perl synced.pl CONTAINER-ID LAYER, each of them a glob.
# A folder beside this file has a "rule", which says where its numbered layers go. Prints each container that it fits.
# The runtime calls it before a container starts, so the files outlast restarts and pods.
use strict;
use warnings;

my $TASKS = '/run/containerd/io.containerd.runtime.v2.task/k8s.io';
my ($containers, $layers) = @ARGV;
my $home = $0 =~ s{/[^/]*$}{}r;
umask 0;

sub content { open my $file, '<:raw', $_[0] or return ''; local $/; <$file> // '' }

sub names { opendir my $folder, $_[0] or return; grep { !/\A\.\.?\z/ } readdir $folder }

# A folder stays if the container has files of its own in it: they may be data.
sub remove { unlink $_[0] or rmdir $_[0] }

# No link below the target is followed: it may lead out of it.
sub is_plain_folder { lstat($_[0]) && -d _ }

sub place {
  my ($from, $to) = @_;
  my @owner = (lstat $to)[4, 5];
  @owner = (stat($to =~ s{/[^/]*\z}{/}r))[4, 5] unless defined $owner[0];
  my $mode = (lstat $from)[2] & 0777;
  if (-d _) {
    unless (is_plain_folder($to)) { remove($to); mkdir $to, 0755 or die "$to: $!\n"; chown @owner, $to }
    place("$from/$_", "$to/$_") for names($from);
    return;
  }
  my $draft = $to =~ s{[^/]*\z}{.sim-copy}r;
  remove($draft);
  if (-l $from) {
    symlink readlink($from), $draft or die "$to: $!\n";
  } else {
    open my $file, '>:raw', $draft or die "$to: $!\n";
    print $file content($from) and close $file or die "$to: $!\n";
    chown @owner, $draft;
    chmod $mode | 0444, $draft;  # the container's user is seldom the developer
  }
  rmdir $to;
  return if rename $draft, $to;
  my $why = $!;
  remove($draft);
  die "$to: $why\n";
}

sub apply {
  my ($layer, $target) = @_;
  for my $deleted (reverse sort split /\0/, content("$layer/deleted")) {
    my ($path, @names) = ($target, split m{/}, $deleted);
    $path .= '/' . shift @names while @names && ($path eq $target || is_plain_folder($path));
    remove($path) unless @names;
  }
  mkdir substr($target, 0, $-[0]), 0755 while $target =~ m{(?<=.)/|\z}g;
  place("$layer/files/$_", "$target/$_") for names("$layer/files");
}

my $has_failed = 0;
for my $task (glob "$TASKS/$containers") {
  my ($spec, $pid) = (content("$task/config.json"), content("$task/init.pid"));
  next unless $pid && -e "/proc/$pid/root";
  my %is = $spec =~ /"io\.kubernetes\.cri\.([\w-]+)":"([^"]*)"/g;
  for my $folder (map { s{/rule$}{}r } glob "$home/*/rule") {
    my ($namespace, $pods, $container, $target) = split /\0/, content("$folder/rule");
    next unless ($is{'container-name'} // '') eq $container && $is{'sandbox-namespace'} eq $namespace;
    next unless $is{'sandbox-name'} =~ /\A$pods\z/;
    my @complete = map { m{(\d+)/deleted$} } glob "$folder/$layers/deleted";
    next unless @complete;
    # Through the node's own mount, a read-only root can be written, too. A volume is only in the container's.
    my $is_on_a_volume = grep { index("$target/", "$_/") == 0 } $spec =~ /"destination":"([^"]*)"/g;
    my $child = fork // die "fork: $!\n";
    unless ($child) {
      # From here on, an absolute path is the container's, and a relative one is in the layers.
      chdir($folder) && chroot($is_on_a_volume ? "/proc/$pid/root" : "$task/rootfs") or die "$task: $!\n";
      apply($_, $target) for @complete;
      exit 0;
    }
    waitpid $child, 0;
    $has_failed ||= $? && -e "/proc/$pid/root";
    print "container ", $task =~ s{.*/}{}r, "\n";
  }
}
exit($has_failed ? 1 : 0);
