# Lists or reads the files of running containers. It runs on a node, whose only language with a chroot of its own is
# Perl: after that call no link of a container leads out of it.
#
# Arguments: the runtime's task directory, a verb of %VERBS, a limit, and then "ID PATH PATH ..." for each container.
# Paths are percent-encoded both ways. The answer for a container is between the lines "begin ID" and "end".
use strict;
use warnings;
use Fcntl qw(O_RDONLY O_NOFOLLOW O_NONBLOCK);
use File::Glob qw(bsd_glob);

my ($tasks, $verb, $limit, @requests) = @ARGV;
my ($HEAD_BYTES, $WAL_HEADER_BYTES, $READ_ATTEMPTS) = (20, 32, 8);
my $OF_THE_RUNTIME = qr{^/(?:proc|sys|dev)(?:/|$)|^/etc/(?:hosts|hostname|resolv\.conf)$};

sub encoded { $_[0] =~ s{([^A-Za-z0-9/._-])}{sprintf '%%%02X', ord $1}ger }
sub decoded { $_[0] =~ s{%(..)}{chr hex $1}ger }
sub is_within { my ($path, $directory) = @_; $directory eq '/' || index("$path/", "$directory/") == 0 }

# Up to that many bytes of a regular file; undef if it is none.
sub content {
    my ($path, $max_bytes, $follows_link) = @_;
    return undef unless ($follows_link ? stat $path : lstat $path) && -f _;
    sysopen(my $file, $path, O_RDONLY | O_NONBLOCK | ($follows_link ? 0 : O_NOFOLLOW)) or return undef;
    my $data = '';
    while ((my $left = $max_bytes - length $data) > 0) {
        my $count = sysread $file, $data, $left < 2**20 ? $left : 2**20, length $data;
        return undef unless defined $count;
        last unless $count;
    }
    return $data;
}

# Whether the work has succeeded, in a process whose root is that directory.
sub inside {
    my ($root, $work) = @_;
    my $child = fork // return 0;
    exit(chroot($root) && chdir('/') && $work->() ? 0 : 1) unless $child;
    waitpid $child, 0;
    return $? == 0;
}

# Mount point => what is mounted there. A later mount hides an earlier one.
sub mounts_of {
    my ($pid) = @_;
    my %mounts;
    for (split /\n/, content("/proc/$pid/mountinfo", 2**24) // '') {
        my (undef, undef, $device, $root, $point, $options) = split / /;
        my ($upper) = /[ ,]upperdir=([^,]+)/;
        $point =~ s/\\([0-7]{3})/chr oct $1/ge;
        $mounts{$point} = {source => "$device:$root", upper => $upper, is_writable => scalar $options =~ /^rw/};
    }
    return \%mounts;
}

# Prints the wanted files of one mount. False once there are too many.
sub walk {
    my ($path, $mounts, $wanted) = @_;
    my $is_wanted = grep { is_within($path, $_) } @$wanted;
    return 1 unless $is_wanted || grep { is_within($_, $path) } @$wanted;
    return 0 if --$limit < 0;
    my ($device, $inode, $size, $changed) = (lstat $path)[0, 1, 7, 10] or return 1;
    if (-d _) {
        opendir(my $directory, $path) or return $!{ENOENT};
        for my $name (sort grep { !/^\.\.?\z/ } readdir $directory) {
            my $below = $path eq '/' ? "/$name" : "$path/$name";
            $mounts->{$below} or walk($below, $mounts, $wanted) or return 0;
        }
    }
    elsif (-f _ && $is_wanted) {
        my $head = unpack 'H*', content($path, $HEAD_BYTES) // '';
        print 'file ', encoded($path), " $device:$inode $size $changed $head\n";
    }
    return 1;
}

sub list_files {
    my ($pid, @wanted) = @_;
    my $mounts = mounts_of($pid);
    my $is_complete = exists $mounts->{'/'};
    for my $point (sort grep { $mounts->{$_}{is_writable} && !/$OF_THE_RUNTIME/ } keys %$mounts) {
        print 'mount ', encoded($point), ' ', encoded($mounts->{$point}{source}), "\n";
        next unless grep { is_within($point, $_) || is_within($_, $point) } @wanted;
        my $root = $point eq '/' ? $mounts->{$point}{upper} : "/proc/$pid/root";
        $is_complete = 0 unless $root && inside($root, sub { walk($point, $mounts, \@wanted) });
    }
    return $is_complete;
}

# A file that has only grown while its logs were read is, with them, what a crash would have left at one moment.
# A write-ahead log is only appended to, until it gets a new header.
sub print_snapshot {
    my ($path) = @_;
    for (1 .. $READ_ATTEMPTS) {
        my %parts = ($path => content($path, $limit + 1));
        return unless defined $parts{$path};
        $parts{$_} = content($_, $limit + 1) for "$path-wal", "$path-journal";
        return if grep { length($_ // '') > $limit } values %parts;
        my $header = substr $parts{"$path-wal"} // '', 0, $WAL_HEADER_BYTES;
        my $is_same = $parts{$path} eq (content($path, length $parts{$path}) // '')
          && $header eq (content("$path-wal", $WAL_HEADER_BYTES) // '');
        if ($is_same) {
            my @present = grep { defined $parts{$_} } keys %parts;
            print 'data ', encoded($_), ' ', length($parts{$_}), "\n", $parts{$_} for @present;
            return;
        }
        select undef, undef, undef, 0.01;
    }
}

sub read_files {
    my ($pid, @paths) = @_;
    return inside("/proc/$pid/root", sub { print_snapshot($_) for @paths; 1 });
}

sub print_start {
    my ($path) = @_;
    my $data = content($path, $limit, 1) // return;
    print 'data ', encoded($path), ' ', length($data), "\n", $data;
}

sub match_files {
    my ($pid, @patterns) = @_;
    return inside("/proc/$pid/root", sub { print_start($_) for map { bsd_glob($_, 0) } @patterns; 1 });
}

my %VERBS = (list => \&list_files, read => \&read_files, match => \&match_files);
binmode STDOUT;
for my $request (@requests) {
    my ($id, @paths) = map { decoded($_) } split / /, $request;
    my ($pid) = (content("$tasks/$id/init.pid", 16) // '') =~ /(\d+)/ or next;
    next unless readlink "/proc/$pid/root";
    print "begin $id\n";
    my $is_complete = $VERBS{$verb}->($pid, @paths);
    # The volumes of a container that has ended meanwhile look empty.
    print "\nend\n" if $is_complete && readlink "/proc/$pid/root";
}
