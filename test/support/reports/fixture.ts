import type { MemberAction } from '#core/members/members.ts';
import { Instant, NetworkName, NodeName } from '#core/names.ts';
import type { Control, Report, ReportPolicy } from '#core/reports/report.ts';
import type { DrillRecord } from '#core/sets/drill.ts';
import type { Captured, Encoding } from '#core/sets/receipts.ts';
import type { Run } from '#core/sets/run.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { readMembers, updateMember } from '#vault/members/members.ts';
import { buildVaultReport, type ReportOptions } from '#vault/reports/build.ts';
import { recordDrill } from '#vault/sets/drills.ts';
import { MemberStore } from '../../fakes/member-store.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createHistoryRunner } from '../chain/toy-history.ts';
import { deliverOrThrow } from '../members/deliver-or-throw.ts';
import { buildToyRun, createToySteps, generateKeys, toyProtocol } from '../sets/toy-sets.ts';

export const HOUR = 3_600_000;
export const START = Date.parse('2026-11-01T00:00:00Z');
const network = NetworkName.parse('toy-net');

export const SET_NODE = { node: 'toy-1', enabled: true, everySeconds: 4 * 3600 };
export const CHAIN = {
  node: 'consortium',
  enabled: true,
  everySeconds: 6 * 3600,
  chain: { node: 'consortium', enabled: true, timesADay: 4 },
} as const;
export const POLICY: ReportPolicy = {
  network,
  timeZone: 'UTC',
  nodes: [SET_NODE],
  hasSecondVault: true,
  disabledMembers: [],
};

/** A vault and its second vault, written by the real steps. Times are hours after `START`. */
export async function createReportFixture() {
  const vault = new MemoryVault();
  const second = new MemoryVault();
  const keys = generateKeys();
  let time = START;
  const now = () => new Date(time);
  const setHour = (hour: number) => void (time = START + hour * HOUR);
  const clock = { now };
  const history = await createHistoryRunner({ vault, keys, network, now }, 4);
  const registry = { vault, clock, network, by: 'a test' };
  const stores = new Map<string, MemberStore>();
  const act = async (hour: number, member: string, ...actions: MemberAction[]) => {
    setHour(hour);
    for (const action of actions) await updateMember(registry, member, action);
  };
  return {
    vault,
    second,
    keys,
    registry,
    setHour,
    act,
    backUp: async (
      hours: readonly number[],
      encodings: Encoding[] = ['age'],
      node = 'toy-1',
      change = async (captured: Captured) => captured,
      run: Partial<Run> = {},
    ) => {
      for (const hour of hours) {
        setHour(hour);
        const steps = createToySteps(
          { vault, keys, now },
          buildToyRun(`at-${hour}`, { node: NodeName.parse(node), ...run }),
        );
        const { captures } = steps.ports;
        steps.ports.captures = {
          ...captures,
          finish: async (...args) => {
            const captured = await captures.finish(...args);
            return change({
              ...captured,
              artifacts: captured.artifacts.map((artifact) => ({ ...artifact, encodings })),
            });
          },
        };
        await steps.claim();
        await steps.capture();
        await steps.seal();
      }
    },
    runChain: async (...hours: number[]) => {
      for (const hour of hours) {
        setHour(hour);
        await history.run(`at-${hour}`);
      }
    },
    copy: () => copyMissingVaultObjects(vault, second),
    testRestore: async (hour: number, changes: Partial<DrillRecord> = {}, node = 'toy-1') => {
      const manifest = await readManifest(vault, node, 1);
      if (manifest === undefined) throw new Error(`${node} has no backup`);
      const at = Instant.parse(new Date(START + hour * HOUR).toISOString());
      await recordDrill(vault, keys.signer, {
        format: 'ledgerhold/drill/1',
        network,
        node: NodeName.parse(node),
        set: `${node}/1`,
        manifest: manifest.sha256,
        startedAt: at,
        endedAt: at,
        outcome: 'passed',
        steps: [],
        rtoMilliseconds: 200_000,
        ...changes,
      });
    },
    join: (hour: number, member: string) =>
      act(
        hour,
        member,
        { what: 'register', destination: { kind: 'folder', path: `/${member}` } },
        { what: 'check', report: { at: Instant.parse(new Date(START).toISOString()), faults: [] } },
        { what: 'set', environmentBackupTarget: true },
      ),
    deliver: async (hour: number) => {
      setHour(hour);
      const openDestination = ({ member }: { member: string }) => {
        const store = stores.get(member) ?? new MemberStore(member);
        store.url = `file:///${member}/ledgerhold/${network}/${member}`;
        stores.set(member, store);
        return store;
      };
      const members = (await readMembers(vault)).members.map(({ value }) => value);
      await deliverOrThrow({ ...registry, signer: keys.signer, openDestination, signal: AbortSignal.any([]) }, members);
    },
    /** Builds the report for the first day, an hour after its end. */
    report: (changes: Partial<ReportOptions> = {}): Promise<Report> =>
      buildVaultReport({
        vault,
        second,
        publicKeys: [keys.publicKey],
        policy: POLICY,
        lookupProtocol: () => toyProtocol,
        period: { from: START, to: START + 24 * HOUR },
        now: new Date(START + 25 * HOUR),
        createdBy: 'a test',
        signal: AbortSignal.any([]),
        ...changes,
      }),
  };
}

export type ReportFixture = Awaited<ReturnType<typeof createReportFixture>>;

/** A day in which every control is met, with a node, a chain and a member. */
export async function createCompliantDay(): Promise<ReportFixture> {
  const fixture = await createReportFixture();
  await fixture.join(0, 'bank-a');
  await fixture.backUp([0, 4, 8, 12, 16, 20]);
  await fixture.testRestore(21);
  for (const hour of [0, 6, 12, 18]) {
    await fixture.runChain(hour);
    await fixture.deliver(hour + 0.5);
  }
  const manifest = (await fixture.vault.get('chain/consortium/manifests/00000001.json')) ?? new Uint8Array();
  await fixture.testRestore(22, {
    node: NodeName.parse('consortium'),
    set: 'consortium/1',
    manifest: sha256(manifest),
  });
  await fixture.copy();
  return fixture;
}

export const WITH_CHAIN: ReportPolicy = { ...POLICY, nodes: [SET_NODE, CHAIN] };

export const findRow = ({ controls }: Report, id: Control['id'], subject = 'toy-1') =>
  controls.find((control) => control.id === id)?.rows.find((row) => row.subject === subject);

export const listResults = ({ controls }: Report) => Object.fromEntries(controls.map(({ id, result }) => [id, result]));
