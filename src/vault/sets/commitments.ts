import { getErrorMessage } from '../../core/errors.ts';
import type { CaptureOrder } from '../../core/ports.ts';
import {
  buildCommitmentsNote,
  COMMITTING_ROLE,
  type Commitments,
  parseCommitmentsNote,
  toUnreadCommitments,
  updateMismatches,
} from '../../core/sets/commitments.ts';
import type { Vault } from '../../core/vault.ts';
import { findNewestManifest } from './newest.ts';

/** An imported backup has no note, and must not end a mismatch. */
const MAX_MANIFESTS = 5;

/** The note of a participant's backup about its commitments. Never rejects: nothing about them may cost a backup. */
export async function readCommitmentsNote(
  { node, component, role }: Pick<CaptureOrder, 'node' | 'component' | 'role'>,
  read: () => Promise<Commitments>,
  vault: Vault,
  now: Date,
): Promise<Record<string, string>> {
  if (role !== COMMITTING_ROLE) return {};
  let left = MAX_MANIFESTS;
  try {
    const newest = await findNewestManifest(
      vault,
      node,
      ({ facts }) => --left === 0 || parseCommitmentsNote(facts, component) !== undefined,
    );
    const earlier = parseCommitmentsNote(newest?.facts ?? {}, component)?.open ?? [];
    const commitments = await read().catch((error: unknown) => toUnreadCommitments(getErrorMessage(error)));
    return buildCommitmentsNote(updateMismatches(earlier, commitments, now));
  } catch {
    // The next backup continues from the last note.
    return {};
  }
}
