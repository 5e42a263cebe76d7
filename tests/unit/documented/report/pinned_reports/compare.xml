<testsuites errors="1" failures="1" name="sim compare" skipped="0" tests="4" time="0">
  <testsuite errors="0" failures="0" name="failover/improvement" skipped="0" tests="1" time="0">
    <testcase classname="failover/improvement" name="verdict" time="0">
      <system-out>improvement: it failed twice. 0 failed → 2 failed, no ratio worse (none)</system-out>
    </testcase>
  </testsuite>
  <testsuite errors="1" failures="0" name="failover/inconclusive" skipped="0" tests="1" time="0">
    <testcase classname="failover/inconclusive" name="verdict" time="0">
      <error message="inconclusive: it failed twice">0 failed → 2 failed, no ratio worse (none)</error>
    </testcase>
  </testsuite>
  <testsuite errors="0" failures="1" name="failover/regression" skipped="0" tests="1" time="0">
    <testcase classname="failover/regression" name="verdict" time="0">
      <failure message="regression: it failed twice">0 failed → 2 failed, no ratio worse (none)</failure>
    </testcase>
  </testsuite>
  <testsuite errors="0" failures="0" name="failover/same" skipped="0" tests="1" time="0">
    <testcase classname="failover/same" name="verdict" time="0">
      <system-out>no change: it failed twice. 0 failed → 2 failed, no ratio worse (none)</system-out>
    </testcase>
  </testsuite>
</testsuites>