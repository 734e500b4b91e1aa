//! Generates the messages and services with prost and tonic.

use prost_build::{Service, ServiceGenerator};
use prost_types::FileDescriptorSet;
use std::path::PathBuf;
use std::{fs, io};

/// The code that prost and tonic have generated.
pub struct Generated {
    /// The module `proto::v1`.
    pub v1: String,
    /// The server in `proto::encoded`.
    pub encoded: String,
}

pub fn generate(api: FileDescriptorSet) -> io::Result<Generated> {
    let folder = tempfile::tempdir()?;
    let encoded = folder.path().join("encoded.rs");
    prost_build::Config::new()
        .out_dir(folder.path())
        .bytes(["."])
        // Few results have one, and every result would be larger by its size.
        .boxed(".gongji.v1.Result.problem_text")
        // The table of lists is found by the name of the request.
        .enable_type_names()
        .service_generator(Box::new(Services { encoded: encoded.clone() }))
        .compile_fds(api)?;
    Ok(Generated {
        v1: fs::read_to_string(folder.path().join("gongji.v1.rs"))?,
        encoded: fs::read_to_string(encoded)?,
    })
}

/// Selects the codecs: limited lists for the services for clients, and checksums for messages between nodes.
struct Services {
    /// The file for a second server of `Ledger`.
    encoded: PathBuf,
}

impl ServiceGenerator for Services {
    fn generate(&mut self, service: Service, code: &mut String) {
        let generate_with = |builder: tonic_prost_build::Builder| {
            let mut code = String::new();
            builder.service_generator().generate(service.clone(), &mut code);
            code
        };
        let counted = || tonic_prost_build::configure().codec_path("crate::counted::Counted");
        *code += &match service.proto_name.as_str() {
            "Ledger" => {
                fs::write(&self.encoded, generate_with(counted().build_client(false)))
                    .expect("the folder exists");
                generate_with(counted())
            }
            "Peer" => generate_with(tonic_prost_build::configure().codec_path("crate::checked::Checked")),
            // Servers of tests answer a few queries only. The node has an answer for each method in
            // `queries`.
            "Query" => generate_with(counted().generate_default_stubs(true)),
            _ => generate_with(counted()),
        };
    }
}
