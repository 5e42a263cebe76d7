# Runs on a node, and tells what a test has done to some directories:
# perl changes.pl VERB LISTINGS [NAME DIRECTORY TASK]...
# TASK is the runtime's folder of a container if DIRECTORY is the upper one of its root, and else empty.
# "record" lists them in the folder LISTINGS. "undo" deletes what has been added since, and otherwise prints a NAME,
# what has happened, and to which file.
use strict;
use warnings;

my ($verb, $listings, @directories) = @ARGV;
my $NO_DATA = qr{(?:\A|/)(?:logs?|__pycache__|hsperfdata_[^/]*)(?:/|\z)};  # the last has a JVM's counters

sub content { open my $file, '<:raw', $_[0] or return ''; local $/; <$file> // '' }

# Returns the facts of each entry by its path. An empty file that is touched is a heartbeat.
sub listing {
  my @of_entries = ('-type', 's', '-o', '(', '-type', 'd', '-o', '-empty', ')', '-printf', '%P\0%y %m %U:%G\0');
  open my $find, '-|', 'find', "$_[0]/", '-ignore_readdir_race', '-mindepth', 1, @of_entries, '-o', '-printf',
    '%P\0%y %m %U:%G %s %T@ %l\0' or die "find: $!\n";
  local $/;
  my %facts = split /\0/, <$find> // '';
  delete @facts{ grep { $_ =~ $NO_DATA } keys %facts };
  return \%facts;
}

sub report { print join("\t", map { tr/\t\n/  /r } @_), "\n"; exit 0 }

sub image_layers {
  my ($layers) = content('/proc/mounts') =~ m{^overlay \Q$_[0]\E/rootfs .*lowerdir=([^,\s]+)}m or return;
  # With many layers, the runtime names them from their common directory.
  return map { m{\A/} ? $_ : "/var/lib/containerd/io.containerd.snapshotter.v1.overlayfs/snapshots/$_" } split /:/, $layers;
}

sub open_files {
  my %is_open;
  for my $file (glob '/proc/[0-9]*/{fd/*,map_files/*,cwd}') {
    my ($device, $inode) = stat $file or next;
    $is_open{"$device $inode"} = 1;
  }
  return \%is_open;
}

my @added;
while (my ($name, $directory, $task) = splice @directories, 0, 3) {
  report($name, 'is gone', '') if $task ? !-e "/proc/@{[content(qq{$task/init.pid}) || 'none']}" : !-d $directory;
  my $now = listing($directory);
  if ($verb eq 'record') {
    mkdir $_ for $listings =~ s{/[^/]*\z}{}r, $listings;
    open my $file, '>:raw', "$listings/$name" or die "$name: $!\n";
    print $file map { "$_\0" } %$now and close $file or die "$name: $!\n";
    next;
  }
  my %before = split /\0/, content("$listings/$name");
  for my $path (sort keys %before) {
    report($name, 'was deleted', $path) unless exists $now->{$path};
    report($name, 'was changed', $path) if $now->{$path} ne $before{$path};
  }
  my @new = sort grep { !exists $before{$_} } keys %$now;
  my @image = $task && @new ? image_layers($task) : ();
  for my $path (@new) {
    my $is_directory = $now->{$path} =~ /\Ad/;
    if (grep { lstat "$_/$path" } @image) {
      report($name, 'was changed', $path) unless $is_directory;
    } else {
      push @added, [$name, $path, $task ? "$task/rootfs/$path" : "$directory/$path", $is_directory];
    }
  }
}
exit 0 unless @added;

my $is_open = open_files();
for (@added) {
  my ($name, $path, $place) = @$_;
  report($name, 'is new and still open', $path) if $is_open->{ join ' ', (lstat $place)[0, 1] };
}
for (reverse @added) {
  my ($name, $path, $place, $is_directory) = @$_;
  if ($is_directory) {
    rmdir $place;  # it stays if it has logs
  } else {
    unlink $place or !lstat $place or report($name, "could not be deleted ($!)", $path);
  }
}
