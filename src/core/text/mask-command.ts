const NAME = String.raw`\w[\w./@-]*`;
const OPTIONS = String.raw`(?: (?:-[iT-]|--replicas=\d+|(?:-[ncu]|--namespace|--context|--user)[ =]${NAME}))*`;
const ACTION = `(?:ssh|runuser|(?:docker|podman|kubectl|systemctl)(?: compose)?${OPTIONS} (?:exec|start|stop|scale))`;
/** A program alone, or a well-known one with only the name of its target: these have no room for a password. */
const HARMLESS = new RegExp(String.raw`^(?:[\w./-]*|(?:sudo )?${ACTION}${OPTIONS}(?: ${NAME})?${OPTIONS})$`);

/** A configured command for messages and records, which are not encrypted. A password can look like any argument. */
export const maskCommand = (command: string): string =>
  HARMLESS.test(command) ? command : `${/^[\w./-]+ /.exec(command)?.[0] ?? ''}…`;

/**
 * Like `maskCommand`, with a checksum that tells servers apart. It has only 16 bits, so that countless passwords fit it.
 * Stored addresses are compared by this result: it must never change, and masking it again changes nothing.
 */
export function maskVia(via: string): string {
  if (HARMLESS.test(via) || /^(?:\S+ )?…[0-9a-f]{4}$/.test(via)) return via;
  const checksum = new TextEncoder().encode(via).reduce((sum, byte) => (sum * 257 + byte) % 65_521, 0);
  return maskCommand(via) + checksum.toString(16).padStart(4, '0');
}

/** Earlier releases stored a database's address with the whole `via`. */
export const maskAddress = (address: string): string => address.replace(/(?<=^postgres\S+ by ).*/s, maskVia);

/** Shorter arguments would match ordinary words. */
const MIN_MASKED_LENGTH = 6;

/** Masks the arguments that a program has repeated in its output, except absolute paths. */
export function maskArguments(output: string, argv: readonly string[]): string {
  if (HARMLESS.test(argv.join(' '))) return output;
  return argv
    .slice(1)
    .map((word) => word.replace(/^[\w.-]+=(?=[^=])/, ''))
    .filter((word) => word.length >= MIN_MASKED_LENGTH && !word.startsWith('/'))
    .reduce((text, word) => text.replaceAll(word, '…'), output);
}
