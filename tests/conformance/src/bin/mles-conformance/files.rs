//! The reports that a run writes to files.

use std::path::{Path, PathBuf};

use mles_conformance::report::{Report, html, json, junit};

#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Files {
    /// Write the report as JSON to this file
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write the report as JUnit XML to this file
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write the report as a page for a browser to this file
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Write the cases that did not pass to this file, as a list for --except-file
    #[arg(long, value_name = "FILE", conflicts_with = "first")]
    write_except_file: Option<PathBuf>,
}

impl Files {
    fn reports(&self) -> impl Iterator<Item = &PathBuf> {
        [&self.json, &self.junit, &self.html].into_iter().flatten()
    }

    pub(crate) fn are_wanted(&self) -> bool {
        self.reports().next().is_some() || self.write_except_file.is_some()
    }

    /// Removes earlier reports, which could be mistaken for the result of a run that ends early.
    pub(crate) fn discard_reports(&self) -> Result<(), String> {
        for file in self.reports() {
            // A symbolic link or a mounted file has to stay in place, so it is only emptied.
            if file.is_file() && (file.is_symlink() || std::fs::remove_file(file).is_err()) {
                save(file, "")?;
            }
        }
        Ok(())
    }

    pub(crate) fn write_reports(&self, report: &Report) -> Result<(), String> {
        if let Some(file) = &self.json {
            save(file, &format!("{:#}\n", json::value(report)))?;
        }
        if let Some(file) = &self.junit {
            save(file, &junit::document(report))?;
        }
        if let Some(file) = &self.html {
            save(file, &html::page(report))?;
        }
        Ok(())
    }

    /// Only a run that has reached its end knows all failures.
    pub(crate) fn write_known_failures(&self, report: &Report) -> Result<(), String> {
        let file = self.write_except_file.as_ref();
        file.map_or(Ok(()), |file| save(file, &report.known_failures()))
    }
}

fn save(file: &Path, text: &str) -> Result<(), String> {
    std::fs::write(file, text).map_err(|error| format!("{}: {error}", file.display()))
}
