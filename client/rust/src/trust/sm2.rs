//! Signatures by SM2 with SM3 (GB/T 32918), the algorithms for public authorities in China.
//!
//! Agencies make such signatures with certified servers. This program only checks them: no software of this
//! kind may sign for an agency.

use rustls::pki_types::{AlgorithmIdentifier, InvalidSignature, SignatureVerificationAlgorithm};
use sm2::dsa::signature::Verifier;
use sm2::dsa::{DerSignature, Signature, VerifyingKey};

/// The id of the signer in every signature, as GB/T 35276 sets it.
const SIGNER_ID: &str = "1234567812345678";

/// SM2 with SM3, for the library that checks certificates.
#[derive(Debug)]
pub(super) struct Sm2WithSm3;

impl SignatureVerificationAlgorithm for Sm2WithSm3 {
    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        // An elliptic curve (1.2.840.10045.2.1): SM2 (1.2.156.10197.1.301).
        AlgorithmIdentifier::from_slice(&[
            6, 7, 0x2a, 0x86, 0x48, 0xce, 0x3d, 2, 1, 6, 8, 0x2a, 0x81, 0x1c, 0xcf, 0x55, 1, 0x82, 0x2d,
        ])
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        // 1.2.156.10197.1.501
        AlgorithmIdentifier::from_slice(&[6, 8, 0x2a, 0x81, 0x1c, 0xcf, 0x55, 1, 0x83, 0x75])
    }

    fn verify_signature(&self, key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let key = VerifyingKey::from_sec1_bytes(SIGNER_ID, key).map_err(|_| InvalidSignature)?;
        let signature = DerSignature::try_from(signature).map_err(|_| InvalidSignature)?;
        let signature = Signature::try_from(signature).map_err(|_| InvalidSignature)?;
        key.verify(message, &signature).map_err(|_| InvalidSignature)
    }
}
