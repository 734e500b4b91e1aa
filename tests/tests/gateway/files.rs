//! Files that are not those of a reconciliation pass as they are, and so do those beyond the limits.

use super::books::Hospital;
use super::hospital::{HOSPITAL, message};
use super::messages::{unzip_text, zip_text};
use super::{send, unsigned};
use serde_json::{Value, json};
use std::io::{Cursor, Write};
use tests::harness::run;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

/// An archive that is as large as its text.
fn stored(text: &str) -> Vec<u8> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    let options = SimpleFileOptions::default().compression_method(CompressionMethod::Stored);
    archive.start_file("rows.txt", options).expect("a file");
    archive.write_all(text.as_bytes()).expect("written");
    archive.finish().expect("an archive").into_inner()
}

impl Hospital {
    /// Downloads a file that the platform has.
    async fn download(&self, file: &[u8]) -> Vec<u8> {
        self.platform.books.lock().files = vec![file.to_vec()];
        let request = message("9102", &self.msgid(), &json!({"file_qury_no": "0"}));
        let answer = self.gateway.answer(&unsigned(), request.into()).await.into_body();
        axum::body::to_bytes(answer, usize::MAX).await.expect("a file").into()
    }

    /// Uploads a file, which must arrive as it is. Returns the warning.
    async fn upload_unchanged(&self, file: &[u8]) -> String {
        let input = json!({"fsUploadIn": {"in": file}});
        let request =
            json!({"infno": "9101", "msgid": self.msgid(), "fixmedins_code": HOSPITAL, "input": input});
        let answer: Value =
            serde_json::from_str(&send(&self.gateway, &request.to_string()).await).expect("a message");
        assert!(self.platform.books.lock().files.last().is_some_and(|received| received == file), "{answer}");
        answer["warn_msg"].as_str().unwrap_or_default().to_owned()
    }
}

/// Each row has the id of a settlement with aid, and amounts, where a reconciliation has them.
#[test]
fn a_catalogue_passes_without_the_ledger() {
    run(async |seed| {
        let mut hospital = Hospital::open(seed).await;
        let paid = hospital.settle("TEST-ID-1", "390", "11").await;
        let row = format!("{0}\t药品\t{0}{1}\n", paid.text("setl_id"), "\t1".repeat(60));
        for file in [zip_text(&row), stored(&row.repeat(10_000))] {
            assert!(hospital.download(&file).await == file);
        }
        hospital.cluster.kill(0);
        assert_eq!(hospital.upload_unchanged(&zip_text(&row)).await, "");
    });
}

#[test]
fn a_large_file_of_rows_gets_its_aid_and_a_larger_one_passes_unread() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let paid = hospital.settle("TEST-ID-1", "390", "11").await;
        let row = |account: &str| {
            format!("P\tV\t{}\tM\t3\t0\tdiffers\t20.00\t10.00\t{account}\n", paid.text("setl_id"))
        };
        let remarks = format!("{}\n", "-".repeat(1_023)).repeat(2_048);
        let shown = hospital.download(&stored(&(row("1.00") + &remarks))).await;
        assert!(unzip_text(&shown) == row("10.00") + &remarks);

        let huge = stored(&(row("1.00") + &remarks.repeat(32)));
        assert!(hospital.download(&huge).await == huge);
    });
}

#[test]
fn an_upload_beyond_a_limit_passes_with_a_warning() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let row = hospital.settle("TEST-ID-1", "390", "11").await.line();
        let warning = hospital.upload_unchanged(&zip_text(&(row + &"\0".repeat(100_000)))).await;
        assert!(warning.contains("未扣除共济支付") && warning.contains("第 2 行超过 64 KiB"), "{warning}");
    });
}
