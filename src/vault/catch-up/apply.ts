import { KeyTaken, NoSuchKey, type Vault, type VaultJanitor, type VaultPorts, VaultUnavailable } from '#core/vault.ts';
import { DEFAULT_CONCURRENCY } from '#io/async/map-concurrent.ts';
import {
  CopiesDiffer,
  type CopyProgress,
  copyObjectOrMarkDamaged,
  readAhead,
  sumSizes,
} from '../copies/copy-object.ts';
import { copySideBySide } from '../copies/copy-order.ts';
import { hashObject } from '../files/cited-objects.ts';
import { removeObject } from '../files/remove.ts';
import { FORKS_PREFIX, FORMAT_KEY } from '../layout/layout.ts';
import { CatchUpRefused } from './branches.ts';
import type { ObjectToTake } from './check-objects.ts';
import type { CatchUpPlan } from './plan.ts';

export interface CatchUpPorts extends VaultPorts {
  readonly janitor: Pick<VaultJanitor, 'remove'>;
  readonly signal: AbortSignal;
  readonly onObject?: (key: string, size: number) => void;
  readonly progress?: CopyProgress;
  /** Is told of damage in a file that the plan has not read. If it throws, the file's manifest is not copied. */
  readonly onDamaged?: (object: ObjectToTake) => void;
}

/**
 * Sets aside what must give way, then takes the copy's objects. Removes nothing before all of it is stored under
 * `forks/`. After an interruption, a new plan continues. Resolves to the folder's key, if anything was set aside.
 */
export async function applyCatchUp(plan: CatchUpPlan, copy: Vault, ports: CatchUpPorts): Promise<string | undefined> {
  const fork = plan.remove.length === 0 ? undefined : await setAside(plan, ports);
  const prepare = async (object: ObjectToTake, signal: AbortSignal) => {
    const loaded = await readAhead(copy, object, { withFiles: true });
    return () => takeObject(loaded, copy, { ...ports, signal });
  };

  ports.progress?.expect(sumSizes(plan.take));
  // Until a place has the format, it is not a vault.
  const { format = [], rest = [] } = Object.groupBy(plan.take, ({ key }) => (key === FORMAT_KEY ? 'format' : 'rest'));
  await copySideBySide(format, prepare, ports.signal);
  await copySideBySide(rest, prepare, ports.signal, DEFAULT_CONCURRENCY);
  return fork;
}

async function takeObject(object: ObjectToTake, copy: Vault, ports: CatchUpPorts): Promise<void> {
  const { vault, signal, progress, onDamaged, onObject = () => {} } = ports;
  const { key, sha256 } = object;
  const context = { from: copy, to: vault, signal, onObject, progress, damaged: new Set<string>(), large: undefined };

  const isCopied = await copyObjectOrMarkDamaged(context, object, sha256).catch(async (error: unknown) => {
    if (!(error instanceof CopiesDiffer) || (await vault.stat(key)) !== undefined) throw error;
    const message = `the server of ${vault.url} refuses to write ${key} again, although it was deleted`;
    throw new CatchUpRefused(message, 'Fill a new vault instead, as in docs/attack.md.');
  });
  if (isCopied && context.damaged.size === 0) return;

  if (object.isUnread === true && onDamaged !== undefined) return onDamaged(object);
  throw new CatchUpRefused(`${key} in ${copy.url} has changed since it was verified`, 'Run this again.');
}

async function setAside({ remove, duplicate }: CatchUpPlan, ports: CatchUpPorts): Promise<string> {
  const { vault, janitor, clock, signal } = ports;
  const fork = `${FORKS_PREFIX}${clock.now().toISOString().replaceAll(/[-:.]/g, '')}`;
  for (const key of new Set([...duplicate, ...remove])) {
    signal.throwIfAborted();
    await copyWithinVault(vault, key, `${fork}/${key}`, signal);
  }
  for (const key of remove) {
    await removeObject(janitor, key, { code: 'set-aside' }).catch((cause: unknown) => {
      if (!(cause instanceof VaultUnavailable)) throw cause;
      throw new VaultUnavailable(
        `${key} must be replaced, but could not be removed from ${vault.url}: ${cause.message}`,
        'If this store forbids deletions, keep it for its own backups, give `vault` an empty location, and run this again.',
        { cause },
      );
    });
  }
  return fork;
}

/** Does nothing if the object is missing, or is at its new key already. */
export async function copyWithinVault(vault: Vault, key: string, newKey: string, signal: AbortSignal): Promise<void> {
  try {
    await vault.writeOnce(newKey, vault.read(key), signal);
  } catch (error) {
    if (error instanceof NoSuchKey) return;
    if (!(error instanceof KeyTaken) || (await hashObject(vault, key)) !== (await hashObject(vault, newKey)))
      throw error;
  }
}
