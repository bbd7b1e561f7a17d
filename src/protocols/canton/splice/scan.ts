import * as z from 'zod';
import { LedgerholdError } from '#core/errors.ts';
import { describeAnswer, diagnoseGatewayAnswer } from '#io/http/gateway.ts';
import type { Http } from '#io/http/http.ts';
import { withRateLimitRetry } from '#io/http/paced-http.ts';

/**
 * Facts from Scan about the network at the time of a set. If one is missing, its value is `unavailable: ` and the
 * reason. `serial` is that of the physical synchronizer. Scan does not have the synchronizer's complete id, which also
 * has a protocol version.
 */
type ScanFacts = Readonly<Record<'migrationId' | 'logicalSynchronizer' | 'serial', string>>;

/** The facts of a set that were unavailable, one line for each. */
export const listUnavailableFacts = (facts: Readonly<Record<string, string>>): string[] =>
  Object.entries(facts)
    .filter(([, value]) => value.startsWith('unavailable: '))
    .map(([name, value]) => `${name} is ${value}`);

const ActiveSerial = z.object({ serial: z.int().min(0) });
/** A sequencer as Scan lists it. From Splice 0.6.2 on, a serial number replaces `migrationId`, which is then -1. */
const Sequencer = z.object({ migrationId: z.int().min(-1), synchronizerSerial: z.int().min(0).nullish() });
const DsoSequencers = z.object({
  domainSequencers: z.array(z.object({ domainId: z.string().min(1).max(400), sequencers: z.array(Sequencer) })),
});
type SynchronizerSequencers = z.infer<typeof DsoSequencers>['domainSequencers'];

/**
 * Fetches the network's migration id and synchronizer from a Scan base URL, such as `https://scan.example.com`. Rejects
 * only if `signal` aborts: if Scan is unreachable, the facts are marked unavailable, and the backup goes on.
 */
export async function fetchScanFacts(scanUrl: string, http: Http, signal?: AbortSignal): Promise<ScanFacts> {
  const base = `${scanUrl.replace(/\/+$/, '')}/api/scan/v0`;
  const [active, listed] = await Promise.all([
    fetchScanJson(`${base}/active-synchronizer-serial`, ActiveSerial, http, signal),
    fetchScanJson(`${base}/dso-sequencers`, DsoSequencers, http, signal),
  ]);
  const serial = typeof active === 'string' ? active : String(active.serial);
  if (typeof listed === 'string') return { serial, logicalSynchronizer: listed, migrationId: listed };
  return {
    serial,
    ...selectActiveSynchronizer(listed.domainSequencers, typeof active === 'string' ? undefined : active.serial),
  };
}

/** The synchronizer whose sequencers have the active serial. Without serials, the only synchronizer. */
function selectActiveSynchronizer(listed: SynchronizerSequencers, activeSerial: number | undefined) {
  const bySerial = listed
    .map(({ domainId, sequencers }) => ({
      domainId,
      sequencers: sequencers.filter(
        ({ synchronizerSerial }) => activeSerial !== undefined && synchronizerSerial === activeSerial,
      ),
    }))
    .filter(({ sequencers }) => sequencers.length > 0);
  const candidates = bySerial.length > 0 ? bySerial : listed;
  const migrations = candidates.flatMap(({ sequencers }) => sequencers.map(({ migrationId }) => migrationId));
  const migrationIds = migrations.filter((migrationId) => migrationId !== -1);
  return {
    logicalSynchronizer: getOnlyScanValue(candidates.map(({ domainId }) => domainId)),
    migrationId:
      migrations.length > 0 && migrationIds.length === 0 ? BY_SERIAL : getOnlyScanValue(migrationIds.map(String)),
  };
}

/** The value recorded as `migrationId` for a network that uses serials. */
const BY_SERIAL = 'none: the serial counts';

/**
 * Says how the synchronizer has changed since a set. Undefined if it has not, or this is unknown. A set from before an
 * upgrade can be restored only while the nodes of the old synchronizer are running.
 */
export function describeSynchronizerChange(
  setFacts: Readonly<Record<string, string>>,
  currentFacts: ScanFacts,
): string | undefined {
  const findChangedFactOfSet = (name: keyof ScanFacts): string | undefined => {
    const recorded = Object.entries(setFacts).find(([fact]) => fact.endsWith(`.${name}`))?.[1];
    const current = currentFacts[name];
    return isFactAvailable(recorded) && isFactAvailable(current) && recorded !== current ? recorded : undefined;
  };
  const synchronizer = findChangedFactOfSet('logicalSynchronizer');
  if (synchronizer !== undefined) {
    return `it is from the synchronizer ${synchronizer}, but Scan has ${currentFacts.logicalSynchronizer}: it belongs to another network, or the network was reset`;
  }
  const serial = findChangedFactOfSet('serial');
  if (serial === undefined) return undefined;
  return (
    `it is from before a logical synchronizer upgrade (serial ${serial}, now ${currentFacts.serial}). It can be restored only ` +
    'while the nodes of the old synchronizer are running. Back up again once the node runs on the new one'
  );
}

const isFactAvailable = (value: string | undefined): value is string =>
  value !== undefined && !value.startsWith('unavailable: ');

function getOnlyScanValue(values: readonly string[]): string {
  const [first, ...others] = new Set(values);
  if (first === undefined) return 'unavailable: Scan has none';
  return others.length === 0 ? first : `unavailable: Scan has ${others.length + 1}`;
}

async function fetchScanJson<T extends z.ZodType>(
  url: string,
  schema: T,
  http: Http,
  signal: AbortSignal | undefined,
): Promise<z.infer<T> | `unavailable: ${string}`> {
  try {
    const response = await withRateLimitRetry(http)(url, signal === undefined ? {} : { signal });
    if (response.status !== 200 || diagnoseGatewayAnswer(response))
      return `unavailable: ${describeAnswer('Scan', response)}`;
    return schema.parse(JSON.parse(response.body.toString()));
  } catch (error) {
    if (error instanceof LedgerholdError) return `unavailable: ${error.name}`;
    if (error instanceof SyntaxError || error instanceof z.ZodError)
      return 'unavailable: the answer of Scan has an unknown form';
    throw error;
  }
}
