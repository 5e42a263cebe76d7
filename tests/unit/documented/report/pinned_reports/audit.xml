<testsuites errors="0" failures="1" name="sim audit" skipped="1" tests="4">
  <testsuite errors="0" failures="1" name="k8s" skipped="1" tests="4">
    <testcase classname="manifests" name="broken: It is broken" time="0">
      <failure message="/charts/my shop/a.yaml:3: a template. Try: name its chart">/charts/my shop/a.yaml:3: a template. Try: name its chart
k8s/my db.yaml:7: Deployment shop/db it has no port
k8s/web.yaml:2: Deployment shop/web it may have none
Explain: sim docs broken</failure>
    </testcase>
    <testcase classname="manifests" name="likely: It is likely" time="0">
      <system-out>k8s/web.yaml:9: Deployment shop/web it has one replica
Explain: sim docs likely</system-out>
    </testcase>
    <testcase classname="manifests" name="fine: It is fine" time="0"></testcase>
    <testcase classname="manifests" name="unasked: It is unasked" time="0">
      <skipped message="not checked: no server"></skipped>
    </testcase>
  </testsuite>
</testsuites>