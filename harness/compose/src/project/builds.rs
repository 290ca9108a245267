//! The images that a project builds. Often one service builds an image that several run.

use faultline_image::is_same_name;
use serde_yaml::Value;

use crate::section::Section;
use crate::service::default_image;

/// What `docker compose build` leaves in Docker's local store.
pub(super) struct Builds(Vec<Build>);

struct Build {
    image: String,
    /// The section `build`.
    section: Value,
}

impl Builds {
    /// Finds the builds of all services. One that only builds is often in a profile of its own, so
    /// the disabled services count too.
    pub(super) fn of(services: &Section, project: &str) -> Self {
        let mut builds = Vec::new();
        for (name, keys) in services.clone().entries() {
            if !keys["build"].is_null() && keys["pull_policy"] != "always" {
                let image = match keys["image"].as_str() {
                    None | Some("") => default_image(project, &name),
                    Some(image) => image.into(),
                };
                builds.push(Build { image, section: keys["build"].clone() });
            }
        }
        Self(builds)
    }

    /// Gives a service that only names a built image the keys of the service that builds it. With
    /// `pull_policy: always`, it asks for the image of the registry.
    pub(super) fn share_with(&self, keys: &mut Section) {
        let has_build = keys.get("build").is_some_and(|build| !build.is_null());
        if has_build || keys.get("pull_policy").is_some_and(|policy| policy == "always") {
            return;
        }
        if let Some(Value::String(image)) = keys.get("image")
            && let Some(build) = self.0.iter().find(|build| build.has_name(image))
        {
            keys.set("image", build.image.as_str().into());
            keys.set("build", build.section.clone());
        }
    }
}

impl Build {
    fn has_name(&self, name: &str) -> bool {
        let tags = self.section["tags"].as_sequence().into_iter().flatten();
        let mut names = tags.filter_map(Value::as_str).chain([self.image.as_str()]);
        names.any(|own| is_same_name(own, name))
    }
}
