/** Makes a small database like that of lightningd. */
export const SCHEMA: readonly string[] = [
  'CREATE TABLE vars (name TEXT PRIMARY KEY, intval INTEGER)',
  "INSERT INTO vars VALUES ('data_version', 0)",
  'CREATE TABLE invoices (id INTEGER PRIMARY KEY, text TEXT)',
];

/** An INSERT whose string has a semicolon, a comment marker, a newline and an emoji, which must all survive. */
export const INVOICE = "INSERT INTO invoices (text) VALUES ('a; b -- c\n\u{1f30a}')";
