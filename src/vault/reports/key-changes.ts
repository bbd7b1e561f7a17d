import { toInstant } from '#core/names.ts';
import type { ReportEvent } from '#core/reports/report.ts';
import { getSetKeyFingerprints, listEncryptingKmsKeys } from '#core/rotation/node-keys.ts';
import { readNotes } from '#core/sets/notes.ts';
import type { ReportedBackup, ReportedNode } from './backups.ts';

/** The keys that a backup names, by what they are. A backup that does not name a kind has no entry for it. */
function listKeysByKind({ signer, set }: ReportedBackup): Map<string, readonly string[]> {
  const keys = new Map<string, readonly string[]>();
  if (signer !== undefined) keys.set('The signing key', [signer]);
  if (set === undefined) return keys;

  const { manifest } = set;
  for (const { component } of manifest.components) {
    const recipients = readNotes(manifest, component).recipients?.split(' ') ?? [];
    const facts = Object.entries(manifest.facts).filter(([name]) => name.startsWith(`${component}.`));
    const decrypting = [...recipients, ...listEncryptingKmsKeys(Object.fromEntries(facts))];
    if (decrypting.length > 0) keys.set(`The keys that decrypt ${component}`, decrypting);

    const fingerprints = getSetKeyFingerprints(manifest.facts, component);
    if (fingerprints !== undefined) keys.set(`The node’s keys in ${component}`, fingerprints);
  }
  return keys;
}

function describeChange(before: readonly string[], after: readonly string[]): string | undefined {
  const added = after.filter((key) => !before.includes(key)).map((key) => `added ${key}`);
  const removed = before.filter((key) => !after.includes(key)).map((key) => `removed ${key}`);
  return added.length + removed.length === 0 ? undefined : [...removed, ...added].join(', ');
}

/** An event for each backup of the period that names other keys than the last one before it. */
export function listKeyChanges({ node, before, inPeriod }: ReportedNode): ReportEvent[] {
  const last = new Map<string, { readonly backup: ReportedBackup; readonly keys: readonly string[] }>();
  const events: ReportEvent[] = [];

  for (const backup of [before ?? [], inPeriod].flat()) {
    for (const [kind, keys] of listKeysByKind(backup)) {
      const earlier = last.get(kind);
      last.set(kind, { backup, keys });
      const change = earlier && describeChange(earlier.keys, keys);
      if (earlier === undefined || change === undefined) continue;

      const both = [earlier.backup, backup];
      events.push({
        kind: 'key change',
        at: toInstant(new Date(backup.sealedAt)),
        node,
        by: null,
        text: `${kind} changed with ${backup.id}: ${change}.`,
        basis: both.every(({ status }) => status === 'proven') ? 'verified' : 'recorded',
        evidence: both.map(({ key, sha256 }) => ({ key, sha256 })),
      });
    }
  }
  return events;
}
