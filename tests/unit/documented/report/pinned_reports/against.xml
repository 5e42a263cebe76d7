<testsuites errors="0" failures="1" name="sim verify" skipped="1" tests="6">
  <testsuite errors="0" failures="0" name="3 Starts?" skipped="1" tests="3" time="2.50">
    <testcase classname="verify.starts" name="starts" time="0">
      <system-out>Deployment shop/db: Ready.
  About: your manifests</system-out>
    </testcase>
    <testcase classname="verify.starts" name="waits" time="0">
      <system-out>Deployment shop/web: It waits for a node.
  0/3 nodes
  About: your manifests</system-out>
    </testcase>
    <testcase classname="verify.starts" name="logs" time="0">
      <skipped message="It logs: Deployment shop/web: A stand-in ran.">Deployment shop/web: A stand-in ran.
  About: a stand-in
Explain: sim docs logs</skipped>
    </testcase>
  </testsuite>
  <testsuite errors="0" failures="0" name="4 Isolated?" skipped="0" tests="1" time="0.00">
    <testcase classname="verify.isolated" name="isolated-unfinished" time="0">
      <system-out>The step has no results.
  About: your manifests</system-out>
    </testcase>
  </testsuite>
  <testsuite errors="0" failures="1" name="5 Survives?" skipped="0" tests="2" time="61.00">
    <testcase classname="verify.survives" name="lost" time="0">
      <failure message="Writes are lost: Deployment shop/db: 4 of 4 rows were lost.">k8s/db.yaml:8: Deployment shop/db: 4 of 4 rows were lost.
  on an emptyDir
  Fix: Mount a PVC.
  About: your manifests
Explain: sim docs lost</failure>
    </testcase>
    <testcase classname="verify.survives" name="alone" time="0">
      <system-out>Deployment shop/web: It was down.
  About: your manifests
Deployment shop/db: It was down.
  Accepted: only a test
  About: your manifests
Explain: sim docs alone</system-out>
    </testcase>
  </testsuite>
</testsuites>