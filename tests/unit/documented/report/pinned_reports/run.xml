<testsuites errors="1" failures="1" name="ecommerce" skipped="1" tests="4" time="8.700">
  <testsuite errors="1" failures="0" name="conformance" skipped="1" tests="2" time="5.100" timestamp="2026-11-03T09:15:02">
    <properties>
      <property name="run" value="20261103T091502Z"></property>
      <property name="environment" value="staging"></property>
      <property name="seed" value="20261103"></property>
      <property name="runtime" value="docker"></property>
      <property name="strict" value="false"></property>
      <property name="image.mysql" value="sim/mysql:9.7.1 (same-software)"></property>
    </properties>
    <testcase classname="conformance" name="conformance/mysqld-exporter" time="5.100">
      <properties>
        <property name="claim" value="The MySQL exporter reports its server up"></property>
        <property name="section" value="9"></property>
        <property name="verdict" value="UNKNOWN"></property>
        <property name="fidelity" value="same-software"></property>
      </properties>
      <error message="the rig failed on the way: mysqld-exporter: connection reset by peer after 5.0 s">The MySQL exporter reports its server up
the rig failed on the way: mysqld-exporter: connection reset by peer after 5.0 s
GET http://10.89.0.31:9104/metrics: no answer</error>
    </testcase>
    <testcase classname="conformance" name="conformance/minio-console" time="0.000">
      <properties>
        <property name="claim" value="The console answers on port 9001"></property>
        <property name="section" value="7"></property>
        <property name="verdict" value="UNKNOWN"></property>
        <property name="fidelity" value="stand-in"></property>
      </properties>
      <skipped message="stand-in: seaweedfs 3.80 for minio/minio:latest">The console answers on port 9001
stand-in: seaweedfs 3.80 for minio/minio:latest
on the stand-in: FAIL: nothing listens on 9001</skipped>
    </testcase>
  </testsuite>
  <testsuite errors="0" failures="1" name="isolation" skipped="0" tests="1" time="1.100" timestamp="2026-11-03T09:15:02">
    <properties>
      <property name="run" value="20261103T091502Z"></property>
      <property name="environment" value="staging"></property>
      <property name="seed" value="20261103"></property>
      <property name="runtime" value="docker"></property>
      <property name="strict" value="false"></property>
      <property name="image.mysql" value="sim/mysql:9.7.1 (same-software)"></property>
    </properties>
    <testcase classname="isolation" name="isolation/databases" time="1.100">
      <properties>
        <property name="claim" value="A service's account opens its own server and no other"></property>
        <property name="section" value="10"></property>
        <property name="verdict" value="FAIL"></property>
        <property name="fidelity" value="same-software"></property>
        <property name="number.breaches" value="1.0"></property>
        <property name="number.pairs" value="121.0"></property>
      </properties>
      <failure message="1 of 121 pairs was let in against the document">A service's account opens its own server and no other
1 of 121 pairs was let in against the document
orders_user on auth-service-mysql: let in, expected 1045 or 1044</failure>
    </testcase>
  </testsuite>
  <testsuite errors="0" failures="0" name="throughput" skipped="0" tests="1" time="2.500" timestamp="2026-11-03T09:15:02">
    <properties>
      <property name="run" value="20261103T091502Z"></property>
      <property name="environment" value="staging"></property>
      <property name="seed" value="20261103"></property>
      <property name="runtime" value="docker"></property>
      <property name="strict" value="false"></property>
      <property name="image.mysql" value="sim/mysql:9.7.1 (same-software)"></property>
    </properties>
    <testcase classname="throughput" name="throughput/broker" time="2.500">
      <properties>
        <property name="claim" value="The broker confirms 500 persistent messages a second to a quorum queue"></property>
        <property name="section" value="6"></property>
        <property name="verdict" value="PASS"></property>
        <property name="fidelity" value="same-software"></property>
        <property name="number.confirmed_per_s" value="499.7"></property>
        <property name="number.generator_cpu_percent" value="38.0"></property>
        <property name="number.p50_ms" value="3.1"></property>
        <property name="number.p99_ms" value="21.4"></property>
      </properties>
      <system-out>as documented on every server asked
auth-service-mysql: as documented
orders-service-mysql: as documented</system-out>
    </testcase>
  </testsuite>
  <testsuite errors="0" failures="0" name="left out" skipped="1" tests="1" time="0.000">
    <testcase classname="edge" name="edge/certificate" time="0.000">
      <skipped message="the stack lacks traefik"></skipped>
    </testcase>
  </testsuite>
</testsuites>