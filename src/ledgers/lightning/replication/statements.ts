import { BadLength } from './errors.ts';
import type { AnyWrite } from './ports.ts';

/**
 * Encodes a write's statements with a length prefix each, so that no SQL text can be mistaken for a separator. They are
 * sent, stored and hashed in this form.
 */
export function packStatements(statements: readonly string[]): Buffer {
  let size = 0;
  for (const statement of statements) size += 4 + Buffer.byteLength(statement);
  const packed = Buffer.allocUnsafe(size);
  let at = 0;
  for (const statement of statements) {
    const length = packed.write(statement, at + 4);
    at = packed.writeUInt32BE(length, at) + length;
  }
  return packed;
}

export const packWrite = (write: AnyWrite): Buffer =>
  'packed' in write ? write.packed : packStatements(write.statements);

/** Yields one statement at a time, as there can be millions. Throws `BadLength` if the bytes end too early. */
export function* unpackStatements(packed: Buffer): Generator<string> {
  for (let at = 0; at < packed.length;) {
    const start = at + 4;
    at = start > packed.length ? start : start + packed.readUInt32BE(at);
    if (at > packed.length) throw new BadLength('the last statement is cut off');
    yield packed.toString('utf8', start, at);
  }
}

/** Whether all statements are PRAGMAs, which change a connection's settings but not the database. */
export function areAllStatementsPragmas(packed: Buffer): boolean {
  const isPragma = (statement: string) => /^\s*PRAGMA\b/i.test(statement);
  if (!isPragma(packed.toString('latin1', 4, 64))) return false;
  let areAll = true;
  for (const statement of unpackStatements(packed)) areAll &&= isPragma(statement);
  return areAll;
}
