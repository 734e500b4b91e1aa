//! The service through which clerks work in a browser.
