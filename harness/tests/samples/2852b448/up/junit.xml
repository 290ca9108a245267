<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="faultline" tests="7" failures="0" errors="0" time="0.894">
    <testsuite name="test" tests="7" skipped="0" errors="0" failures="0" timestamp="2027-01-01T17:33:58.000+00:00" time="0.894">
        <properties>
            <property name="seed" value="7"/>
            <property name="command" value="faultline up server.yaml --seed 7 --out up --publish 8000"/>
            <property name="verdict" value="pass"/>
        </properties>
        <testcase name="commands" classname="test" time="0.000"/>
        <testcase name="nodes-alive" classname="test" time="0.000"/>
        <testcase name="availability" classname="test" time="0.000"/>
        <testcase name="faults-effective" classname="test" time="0.000"/>
        <testcase name="operations" classname="test" time="0.000"/>
        <testcase name="host" classname="test" time="0.000"/>
        <testcase name="run-complete" classname="test" time="0.894"/>
    </testsuite>
</testsuites>
