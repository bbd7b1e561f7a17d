import type { CaptureOrder, Progress } from '#core/ports.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';

/** A smaller capture is not worth the requests. */
const MIN_BYTES = 32e6;
/** Beyond this growth, the previous backup says nothing about the rest. */
const MAX_GROWTH = 1.1;

/**
 * Gives progress the size of the previous backup as its total. A database's own size is a poor estimate: a dump has no
 * indexes, and has binary data in hexadecimal. A state folder has no estimate of its own.
 */
export function withExpectedSize(
  report: (progress: Progress) => void,
  readPrevious: () => Promise<number | undefined>,
): (progress: Progress) => void {
  let hasAsked = false;
  let previous: number | undefined;

  return (progress) => {
    if (!hasAsked && progress.bytes >= MIN_BYTES) {
      hasAsked = true;
      // An estimate must neither delay nor fail a backup.
      readPrevious().then(
        (bytes) => void (previous = bytes),
        () => {},
      );
    }

    if (previous === undefined || progress.bytes > MAX_GROWTH * previous) report(progress);
    else report({ ...progress, of: previous });
  };
}

/** The bytes that the node's newest backup captured of this component, before compression. */
export async function readPreviousSize(
  vault: Vault,
  { node, component }: Pick<CaptureOrder, 'node' | 'component'>,
): Promise<number | undefined> {
  const manifest = await findNewestManifest(vault, node);
  const key = manifest?.components.find((each) => each.component === component)?.end.key;
  if (key === undefined) return undefined;

  const receipt = await readDocument(vault, key, EndReceipt);
  return receipt?.value.artifacts.reduce((sum, { plain }) => sum + plain.size, 0);
}
