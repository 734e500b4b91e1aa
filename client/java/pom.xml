<?xml version="1.0" encoding="UTF-8"?>
<!-- The Java library. docs/java.md says how to build and use it. All versions are those of Debian 12. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>gongji</groupId>
  <artifactId>gongji-client</artifactId>
  <version>0.4.0</version>
  <name>Gongji client</name>
  <description>Pays with the Gongji ledger, reads it, and follows its feed.</description>
  <licenses>
    <license><name>Apache-2.0</name></license>
  </licenses>

  <properties>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <maven.compiler.release>8</maven.compiler.release>
    <protoc>protoc</protoc>
    <protobuf.version>3.21.12</protobuf.version>
    <okhttp.version>3.13.1</okhttp.version>
    <generated>${project.build.directory}/generated-sources/api</generated>
  </properties>

  <dependencies>
    <dependency>
      <groupId>com.google.protobuf</groupId>
      <artifactId>protobuf-java</artifactId>
      <version>${protobuf.version}</version>
    </dependency>
    <dependency>
      <groupId>com.squareup.okhttp3</groupId>
      <artifactId>okhttp</artifactId>
      <version>${okhttp.version}</version>
    </dependency>
    <dependency>
      <groupId>org.bouncycastle</groupId>
      <artifactId>${bcprov}</artifactId>
      <version>1.72</version>
    </dependency>
    <dependency>
      <groupId>junit</groupId>
      <artifactId>junit</artifactId>
      <version>4.13.2</version>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <profiles>
    <!-- Debian has another name for Bouncy Castle. -->
    <profile>
      <id>central</id>
      <activation><activeByDefault>true</activeByDefault></activation>
      <properties><bcprov>bcprov-jdk18on</bcprov></properties>
    </profile>
    <profile>
      <id>debian</id>
      <properties><bcprov>bcprov</bcprov></properties>
    </profile>
  </profiles>

  <build>
    <plugins>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>exec-maven-plugin</artifactId>
        <version>3.1.0</version>
        <executions>
          <execution>
            <phase>generate-sources</phase>
            <goals><goal>exec</goal></goals>
            <configuration>
              <executable>${java.home}/bin/java</executable>
              <sourceRoot>${generated}</sourceRoot>
              <arguments>
                <argument>-classpath</argument>
                <classpath/>
                <argument>src/build/Generate.java</argument>
                <argument>${protoc}</argument>
                <argument>${project.basedir}/../../proto</argument>
                <argument>${generated}</argument>
              </arguments>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-resources-plugin</artifactId>
        <version>3.3.0</version>
      </plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.10.1</version>
        <configuration><proc>none</proc></configuration>
      </plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>2.22.3</version>
      </plugin>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <version>3.3.0</version>
      </plugin>
      <!-- The jar has its libraries under other names, so they never meet those of a hospital's program. -->
      <plugin>
        <artifactId>maven-shade-plugin</artifactId>
        <version>3.4.1</version>
        <executions>
          <execution>
            <goals><goal>shade</goal></goals>
            <configuration>
              <dependencyReducedPomLocation>${project.build.directory}/pom.xml</dependencyReducedPomLocation>
              <relocations>
                <relocation><pattern>com.google.protobuf</pattern><shadedPattern>gongji.shaded.protobuf</shadedPattern></relocation>
                <relocation><pattern>okhttp3</pattern><shadedPattern>gongji.shaded.okhttp3</shadedPattern></relocation>
                <relocation><pattern>okio</pattern><shadedPattern>gongji.shaded.okio</shadedPattern></relocation>
                <relocation><pattern>org.bouncycastle</pattern><shadedPattern>gongji.shaded.bouncycastle</shadedPattern></relocation>
              </relocations>
              <!-- Of Bouncy Castle, only the classes that HMAC and SM3 refer to are kept. -->
              <minimizeJar>true</minimizeJar>
              <filters>
                <filter>
                  <artifact>*:*</artifact>
                  <excludes><exclude>META-INF/**</exclude><exclude>google/**</exclude></excludes>
                </filter>
                <!-- These stay whole, because they load classes by name, and users call protobuf themselves. -->
                <filter><artifact>com.google.protobuf:*</artifact><includes><include>**</include></includes></filter>
                <filter><artifact>com.squareup.*:*</artifact><includes><include>**</include></includes></filter>
              </filters>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
