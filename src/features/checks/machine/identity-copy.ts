import { statSync } from 'node:fs';
import { dirname } from 'node:path';
import { type CheckFinding, toWarnFinding } from '#core/checks/results.ts';
import { runBestEffort } from '#core/errors.ts';
import { DAY_MS } from '#core/time/day.ts';
import { resolveLinks } from '#io/system/links.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { findAgeIdentityFiles, IDENTITY_COPIES_FILE } from '#local/keys/identity-files.ts';
import { StateUnreadable } from '#local/state/state-folder.ts';
import { createStateStore, findConfigStateFolders } from '../../shared/state.ts';
import type { CheckContext } from '../check.ts';

/** Time enough to take a new key to a safe, or to return one after a recovery. */
const GRACE_MS = 7 * DAY_MS;

/**
 * Reports that every key to the backups may be lost with this machine. A test of the file beside the config shows that
 * the key is the right one, but not that it has a copy.
 */
export async function checkIdentityHasCopy(ctx: CheckContext): Promise<CheckFinding[]> {
  const { encryption, aws, vault } = ctx.config;
  // The config of a stack, a member or a rehearsal is not on the machine that takes the backups.
  if (encryption === 'none' || encryption.recipients === undefined || aws !== undefined || vault.readOnly === true)
    return [];

  const filesHere = await findIdentitiesBesideConfig(ctx);
  const file = filesHere.get(encryption.recipients[0] ?? '');
  if (file === undefined || !encryption.recipients.every((each) => filesHere.has(each))) return [];

  const tested = await updateTestedCopies(ctx);
  if (encryption.recipients.some((each) => tested.includes(each))) return [];

  const finding = toWarnFinding(
    'IDENTITY_NOT_COPIED',
    `${file} may be the only copy of the decryption key, and would be lost with this machine`,
    'Move it offline. To keep it here too, test the offline copy with `ledgerhold doctor --identity FILE`.',
  );
  // Unlike the modification time, a copy does not inherit this one.
  const { ctime } = statSync(file);
  const ageMs = ctx.clock.now().getTime() - (ctx.convertFileTime?.(ctime) ?? ctime).getTime();
  if (ageMs > GRACE_MS) return [{ ...finding, alarm: 'KEY_UNCONFIRMED' }];

  // In `doctor`, the check of the machine warns of this file.
  return ctx.isProbing ? [] : [finding];
}

/** The files, by their recipients. */
async function findIdentitiesBesideConfig({ path }: CheckContext): Promise<Map<string, string>> {
  const files = new Map<string, string>();
  for (const file of await findAgeIdentityFiles([path('.')])) {
    const { listAgeRecipients } = await import('#io/crypto/age.ts');
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a file without a valid identity opens no backup
    const recipients = await listAgeRecipients(await readTextFile(file)).catch(() => []);
    for (const recipient of recipients) files.set(recipient, file);
  }
  return files;
}

/** The recipients whose identity `doctor` has read from another folder than the config's, now or earlier. */
async function updateTestedCopies(ctx: CheckContext): Promise<string[]> {
  const store = createStateStore<string[]>(ctx, IDENTITY_COPIES_FILE);
  const stored = await store.read().catch((cause: unknown) => {
    throw new StateUnreadable(findConfigStateFolders(ctx).current, cause);
  });
  const known = stored ?? [];

  const { file, recipients = [] } = ctx.decrypt ?? {};
  if (file === undefined || isInConfigFolder(ctx, file)) return known;

  const tested = [...new Set([...known, ...recipients])];
  // The check of the state folder reports a failure.
  await runBestEffort(() => store.write(tested));
  return tested;
}

/** A link from or to that folder is no copy. */
function isInConfigFolder({ path }: CheckContext, file: string): boolean {
  return [dirname(file), dirname(resolveLinks(file))].map(resolveLinks).includes(resolveLinks(path('.')));
}
