import { existsSync } from 'node:fs';
import { toRecoveryMark } from '#config/aws/recovery-mark.ts';
import type { moveToSecondAccount } from '#config/aws/second-account.ts';
import type { Config, VaultLocation } from '#config/schema.ts';
import { getBucketSettings, withBucketSettings } from '#stores/kinds.ts';
import { isFingerprint, toFingerprint } from '#vault/logs/trust.ts';

export type Draft = Pick<
  Config,
  'network' | 'aws' | 'vault' | 'secondVault' | 'encryption' | 'signing' | 'retention' | 'restoreTests' | 'nodes'
>;

/** A config of the lost machine, and how it relates to the vault in which it was found. */
export interface FoundConfig {
  readonly draft: Draft;
  /** The user's own keys, which verify the vault. */
  readonly publicKeys: readonly string[];
  /** The vault's location, from the address that the user gave. */
  readonly location: VaultLocation;
  /** The same vault as the draft names it. Undefined if the draft names only others. */
  readonly storedLocation: VaultLocation | undefined;
  readonly isSecondVault: boolean;
  readonly isMemberCopy: boolean;
  /** Defined if the vault is read as of this time, because its signing key was stolen. */
  readonly asOf: string | undefined;
  /** Defined if the deployment continues in the second vault's account and Region. */
  readonly moved: ReturnType<typeof moveToSecondAccount>;
}

interface Adaptation {
  /** The result of `findUsableSigning`. Without it, the config names a new key file. */
  readonly usableSigning: Draft['signing'] | undefined;
  readonly rehearsal: boolean;
  readonly now: Date;
}

const NEW_SIGNING: Draft['signing'] = { keyFile: './signing-key.pem' };

/** The signing key that this machine can use already. Undefined if it needs a new one. */
export function findUsableSigning(
  { draft, moved, asOf }: FoundConfig,
  path: (path: string) => string,
): Draft['signing'] | undefined {
  if (moved !== undefined) return moved.signing;
  if (asOf !== undefined) return undefined;

  const { keyFile } = draft.signing;
  const isKeyLost = keyFile !== undefined && !existsSync(path(keyFile));
  return isKeyLost ? undefined : draft.signing;
}

/** The keys that have signed the vault's backups so far, starting with the user's. */
export function listEarlierFingerprints({ draft, publicKeys }: FoundConfig): string[] {
  const { earlier = [] } = draft.signing;
  return [...new Set([...publicKeys.map(toFingerprint), ...earlier.filter(isFingerprint)])];
}

/** The config for this machine. Its first vault is the one in which the draft was found. */
export function adaptConfig(found: FoundConfig, { usableSigning, rehearsal, now }: Adaptation): Draft {
  const { isSecondVault, moved, asOf } = found;
  const { secondVault, retention, ...rest } = found.draft;
  const { earlier: _, ...signing } = usableSigning ?? NEW_SIGNING;

  // A second vault may have many backups that the first one's rule would delete within the hour.
  const keepsRetention = !isSecondVault;
  // A stolen key must not get into a config, and the thief may have written to the other vault too.
  const isKeyStolen = asOf !== undefined;
  const keepsSecondVault = !isSecondVault && !isKeyStolen;

  return {
    ...(rehearsal && { rehearsal }),
    ...rest,
    ...(rest.aws && { recoveryStarted: toRecoveryMark(now) }),
    ...(keepsRetention && retention && { retention }),
    ...moved,
    ...(!keepsRetention && { nodes: rest.nodes.map(withoutRetention) }),
    vault: completeLocation(found),
    ...(keepsSecondVault && secondVault && { secondVault }),
    signing: isKeyStolen ? signing : { ...signing, earlier: listEarlierFingerprints(found) },
  } as Draft;
}

/** The stored config says what an address cannot, such as the bucket's owner and its credentials. */
function completeLocation({ location, storedLocation, isMemberCopy }: FoundConfig): VaultLocation {
  const given = getBucketSettings(location);
  const stored = storedLocation && getBucketSettings(storedLocation);
  const completed = given === undefined ? location : withBucketSettings(location, { ...stored, ...given });

  return { ...completed, ...(isMemberCopy && { readOnly: true }) };
}

const withoutRetention = (node: object): object =>
  Object.fromEntries(
    Object.entries(node)
      .filter(([key]) => key !== 'retention')
      .map(([key, value]) => [key, key === 'archive' ? withoutRetention(value) : value]),
  );
