<?xml version="1.0" encoding="UTF-8"?>
<!--
  Maven's settings for a build without the internet, from the packages of Debian 12:

    sudo apt-get install maven default-jdk-headless protobuf-compiler junit4 libexec-maven-plugin-java \
      lib{protobuf,google-gson,guava,okhttp,bcprov,jackson2-databind,surefire}-java \
      libmaven-{compiler,jar,javadoc,resources,shade,source}-plugin-java
    mvn -f client/java -s client/java/debian.xml verify
-->
<settings xmlns="http://maven.apache.org/SETTINGS/1.0.0">
  <offline>true</offline>
  <localRepository>/usr/share/maven-repo</localRepository>
  <profiles>
    <profile>
      <id>debian</id>
      <properties>
        <protoc>/usr/bin/protoc</protoc>
        <protobuf.version>3.21.12</protobuf.version>
        <okio.version>1.16.0</okio.version>
        <bcprov.name>bcprov</bcprov.name>
        <bcprov.version>1.72</bcprov.version>
        <gson.version>2.10</gson.version>
        <guava.version>31.1-jre</guava.version>
        <jackson.version>2.14.0</jackson.version>
        <compiler-plugin.version>3.10.1</compiler-plugin.version>
        <dependency-plugin.version>3.5.0</dependency-plugin.version>
        <exec-plugin.version>3.1.0</exec-plugin.version>
        <install-plugin.version>3.1.0</install-plugin.version>
        <jar-plugin.version>3.3.0</jar-plugin.version>
        <javadoc-plugin.version>3.4.1</javadoc-plugin.version>
        <resources-plugin.version>3.3.0</resources-plugin.version>
        <shade-plugin.version>3.4.1</shade-plugin.version>
        <source-plugin.version>3.2.1</source-plugin.version>
        <surefire-plugin.version>2.22.3</surefire-plugin.version>
      </properties>
    </profile>
  </profiles>
  <activeProfiles>
    <activeProfile>debian</activeProfile>
  </activeProfiles>
</settings>
