const NEWLINE = 0x0a;

/**
 * Counts the rows of one table's COPY data, in chunks of any size. The text format escapes line breaks in values, so
 * each line before the end marker `\.` is a row. It shares no code with the loader, whose mistakes it is to reveal.
 */
export class CopyRowCounter {
  private newlines = 0;
  /** The line breaks since the last other byte. At the end, these are the ones after the marker. */
  private trailingNewlines = 0;

  add(bytes: Buffer): void {
    for (let lineStart = 0; lineStart < bytes.length;) {
      const lineEnd = bytes.indexOf(NEWLINE, lineStart);
      if (lineEnd !== lineStart) this.trailingNewlines = 0;
      if (lineEnd === -1) return;

      this.newlines += 1;
      this.trailingNewlines += 1;
      lineStart = lineEnd + 1;
    }
  }

  /** Valid once the end marker was added. */
  get rows(): number {
    return this.newlines - this.trailingNewlines;
  }
}
