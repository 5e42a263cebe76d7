# Runs on a node, and writes a developer's files into containers: perl synced.pl CONTAINER-ID LAYER, each of them a glob.
# With a third argument it writes nothing.
# A folder beside this file has a "rule", which says where its numbered layers go. Prints each container that it fits.
# The runtime calls it before a container starts, so the files outlast restarts and pods.
use strict;
use warnings;

my $TASKS = '/run/containerd/io.containerd.runtime.v2.task/k8s.io';
my ($containers, $layers, $only_lists) = @ARGV;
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

# The labels of a pod, which containerd has on its sandbox.
sub labels_of {
  my $script = 'ctr -n k8s.io containers info "$1" | jq -r \'.Labels | to_entries[] | .key + "=" + .value\'';
  open my $output, '-|', 'sh', '-c', $script, 'sh', $_[0] or die "sh: $!\n";
  return {map { /\A([^=]+)=(.*)/ } <$output>};
}

# The runtime has no ownerReferences. Each controller leaves labels of its own on its pods, and those tell the owner.
sub is_owned {
  my ($owner, $pod, $labels) = @_;
  my ($kind, $name) = split m{/}, $owner;
  my ($hash, $job) = @$labels{qw(pod-template-hash batch.kubernetes.io/job-name)};
  my $is_generated_from = sub { substr($pod, 0, -5) eq substr($_[0], 0, 58) };  # as the API server's generateName
  return $pod eq $name if $kind eq 'Pod';
  return ($job // '') eq $name if $kind eq 'Job';
  return ($job // '') =~ /\A\Q$name\E-\d{8,}\z/ if $kind eq 'CronJob';
  return 0 if defined $job;
  my $ordinal = $labels->{'apps.kubernetes.io/pod-index'};
  return $kind eq 'StatefulSet' && $pod eq "$name-$ordinal" if defined $ordinal;
  return $kind eq 'DaemonSet' && $is_generated_from->("$name-") if defined $labels->{'pod-template-generation'};
  return defined $hash && $is_generated_from->("$name-$hash-") if $kind eq 'Deployment';
  return $kind =~ /\AReplica/ && $is_generated_from->("$name-");
}

my $has_failed = 0;
for my $task (glob "$TASKS/$containers") {
  my ($spec, $pid) = (content("$task/config.json"), content("$task/init.pid"));
  next unless $pid && -e "/proc/$pid/root";
  my %is = $spec =~ /"io\.kubernetes\.cri\.([\w-]+)":"([^"]*)"/g;
  my $labels;
  for my $folder (map { s{/rule$}{}r } glob "$home/*/rule") {
    my ($namespace, $owner, $container, $target) = split /\0/, content("$folder/rule");
    next unless ($is{'container-name'} // '') eq $container && $is{'sandbox-namespace'} eq $namespace;
    $labels //= labels_of($is{'sandbox-id'});
    unless (%$labels) {
      next unless -e "/proc/$pid/root";
      die "containerd has no labels of the pod $is{'sandbox-name'}\n";
    }
    next unless is_owned($owner, $is{'sandbox-name'}, $labels);
    my @complete = map { m{(\d+)/deleted$} } glob "$folder/$layers/deleted";
    next unless @complete;
    print "container ", $task =~ s{.*/}{}r, "\n";
    next if $only_lists;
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
  }
}
exit($has_failed ? 1 : 0);
