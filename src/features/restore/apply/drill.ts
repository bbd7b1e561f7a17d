import { formatBytes } from '../../../core/format-bytes.ts';
import { Instant } from '../../../core/names.ts';
import type { ByteFilter, Clock } from '../../../core/ports.ts';
import { isAbsence } from '../../../core/sets/absent-identities.ts';
import type { DrillRecord } from '../../../core/sets/drill.ts';
import type { Reading } from '../../../core/sets/positions.ts';
import type { Artifact } from '../../../core/sets/receipts.ts';
import type { DatabaseLogin, IsolatedServer } from '../../../io/postgres/servers/isolated.ts';
import { parseMajorVersion } from '../../../io/postgres/tool-folder.ts';
import type { ToolOptions } from '../../../io/postgres/tools.ts';
import { VOLUME_CONTENTS } from '../../../protocols/volumes.ts';
import { openArtifact } from '../../../vault/artifact.ts';
import { type VerifiedSet, type VerifySetOptions, verifySingleSet } from '../../../vault/verify/verified-set.ts';
import { rehearseStart, STAYING, type StartOrder } from './drill-start.ts';
import { type Attempt, type DrillStep, type StepEnd, type StepOptions, stepper, worst } from './drill-steps.ts';
import { VolumeNotDrilled } from './errors.ts';
import { checkMeaning, type Meaning, type Restored, readingOf } from './reading.ts';
import { meaningOf } from './soundness.ts';

export interface DrillOptions extends VerifySetOptions, ToolOptions, StepOptions {
  /** Absent if nothing is encrypted. */
  readonly decrypt?: ByteFilter;
  readonly startServer: (wanted: WantedServer) => Promise<IsolatedServer>;
  readonly clock: Clock;
  /** Starts the node's software on the restored databases at the end. */
  readonly start?: StartOrder;
  /** Restored bytes of a dump, and its whole size. */
  readonly onBytes?: (component: string, bytes: number, of: number) => void;
}

/** The server that a dump needs. */
export interface WantedServer {
  /** The first component that needs it. Dumps of the same kind and version share a server. */
  readonly component: string;
  /** `Artifact.content` of the dump. */
  readonly content: string;
  /** Major version of the original server; undefined if the receipt does not have it. */
  readonly major: number | undefined;
}

/** The record of a drill, before it is signed. */
export type DrillResult = Omit<DrillRecord, 'signer'>;

/**
 * Restores a set into temporary servers, and checks that it is what was captured. The times of the steps add up to the
 * recovery time. A failed step ends the drill. Rejects only if the drill says nothing about the set: with `NoSuchSet`,
 * `IdentityNeeded`, the reason of `signal`, or a bug.
 */
export async function drill(node: string, seq: number, options: DrillOptions): Promise<DrillResult> {
  const startedAt = instant(options.clock);
  const began = options.elapsed();
  const set = await verifySingleSet(node, seq, options);
  const steps: DrillStep[] = [];
  const attempt = stepper(steps, options);
  const meaning = await attempt('prove the set', async () => proved(set), began);
  if (meaning !== undefined) await rehearse(set, meaning, attempt, options);
  const { network } = set.manifest.value;
  return {
    format: 'ledgerhold/drill/1',
    network,
    node: set.manifest.value.node,
    set: set.report.set,
    manifest: set.manifest.sha256,
    startedAt,
    endedAt: instant(options.clock),
    outcome: worst(steps),
    steps,
    rtoMilliseconds: steps.reduce((sum, { name, milliseconds }) => sum + (name === STAYING ? 0 : milliseconds), 0),
  };
}

async function rehearse(set: VerifiedSet, meaning: Meaning, attempt: Attempt, options: DrillOptions): Promise<void> {
  const servers = new Map<string, IsolatedServer>();
  const parts = set.proof.artifacts.map((part) => ({ ...part, wanted: wantedServer(set, part) }));
  try {
    for (const { artifact, wanted } of parts) {
      if (artifact.content in VOLUME_CONTENTS) continue;
      if (meaning.contents?.[artifact.content] !== undefined || servers.has(nameOf(wanted))) continue;
      const server = await attempt('start a server of its own', async () => {
        const value = await options.startServer(wanted);
        return { value, text: value.title };
      });
      if (server === undefined) return;
      servers.set(nameOf(wanted), server);
    }
    const restored: Restored[] = [];
    for (const part of parts) {
      // Only a database has a server's version.
      if (part.artifact.content in VOLUME_CONTENTS && part.wanted.major !== undefined) {
        await attempt(`restore ${part.component}`, () => Promise.reject(new VolumeNotDrilled(part.component)));
        return;
      }
      const reading = await bringBack(part, meaning, servers.get(nameOf(part.wanted)), attempt, options);
      const attested = set.proof.receipts.get(part.component)?.end?.value.reading;
      restored.push({
        component: part.component,
        role: part.role,
        attested,
        reading,
        absent: isAbsence(part.artifact),
      });
    }
    await attempt('check positions and identity', async () => {
      checkMeaning(set.report.set, restored, meaning, false);
      return { value: undefined, text: 'as attested at the capture, and within the ledger’s laws' };
    });
    if (options.start !== undefined) await rehearseStart(options.start, loginsOf(parts, servers), attempt, options);
  } finally {
    for (const server of servers.values()) await server.stop();
  }
}

/** Of each restored database, by component. */
function loginsOf(
  parts: readonly { readonly component: string; readonly wanted: WantedServer }[],
  servers: ReadonlyMap<string, IsolatedServer>,
): ReadonlyMap<string, DatabaseLogin> {
  const logins = parts.map(({ component, wanted }) => {
    return [component, servers.get(nameOf(wanted))?.getLogin(component)] as const;
  });
  return new Map(logins.flatMap(([component, login]) => (login === undefined ? [] : [[component, login]])));
}

function wantedServer({ proof }: VerifiedSet, { component, artifact }: Part): WantedServer {
  const version = proof.receipts.get(component)?.end?.value.versions['server'];
  return {
    component,
    content: artifact.content,
    major: version === undefined ? undefined : parseMajorVersion(version),
  };
}

const nameOf = ({ content, major }: WantedServer): string => `${content} of ${major}`;

const proved = (set: VerifiedSet): StepEnd<Meaning> => ({
  value: meaningOf(set, false),
  text: 'signature, chain, order and receipts',
});

interface Part {
  readonly component: string;
  readonly role: string;
  readonly artifact: Artifact;
}

/** Restores a dump, or opens another artifact, and returns its reading. */
async function bringBack(
  { component, role, artifact }: Part,
  meaning: Meaning,
  server: IsolatedServer | undefined,
  attempt: Attempt,
  options: DrillOptions,
): Promise<Reading | undefined> {
  const { size } = artifact.plain;
  const open = () => openArtifact(options.vault, artifact, options.decrypt);
  const reader = meaning.contents?.[artifact.content];
  if (reader !== undefined) {
    return attempt(`open ${component}`, async () => {
      if (reader.stream !== undefined) return { value: await reader.stream(open()), text: formatBytes(size) };
      const bytes = Buffer.concat(await Array.fromAsync(open()));
      const value = reader(bytes);
      // It may contain private keys.
      bytes.fill(0);
      return { value, text: formatBytes(size) };
    });
  }
  if (server === undefined) return undefined;
  return attempt(`restore ${component}`, async () => {
    const onBytes = (bytes: number) => options.onBytes?.(component, bytes, size);
    const beyond = await server.restore(component, artifact.content, open, { ...options, onBytes });
    const facts = await server.queryFacts(component, meaning.positions.queries);
    const text = beyond === undefined ? formatBytes(size) : `${formatBytes(size)}, as a superuser: ${beyond}`;
    return { value: readingOf(component, role, facts, meaning), text };
  });
}

const instant = ({ now }: Clock): Instant => Instant.parse(now().toISOString());
