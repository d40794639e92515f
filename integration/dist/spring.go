package main

import (
	"slices"

	"blumfeld/internal/version"
)

// writeSpringJar writes the package for Spring's tests, after compileJava. It is a jar of its own, because it changes what @EmbeddedKafka
// does. It has no program: its pom.xml depends on the jar of writeJar.
func (r *release) writeSpringJar(licence file) error {
	classes, err := load("integration/dist/spring/target/classes/blumfeld/spring/*.class")
	if err != nil {
		return err
	}
	hook := func(name string) file { return embedded(name, "spring/src/main/resources/"+name) }
	return r.writeZip("blumfeld-spring-"+version.Number+".jar", slices.Concat(
		[]file{
			text("META-INF/maven/blumfeld/blumfeld-spring/pom.xml", "spring/pom.xml"),
			hook("META-INF/spring.factories"),
			hook("META-INF/services/org.junit.platform.launcher.LauncherSessionListener"),
			hook("META-INF/services/org.junit.platform.launcher.TestExecutionListener"),
		},
		within("META-INF/", []file{licence}),
		within("blumfeld/spring/", classes),
	))
}
