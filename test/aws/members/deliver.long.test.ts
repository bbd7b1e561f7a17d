import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { isDeliveryDue, type Member } from '#core/members/members.ts';
import { getMemberPrefix } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { run as deliverMember } from '#lambdas/deliver-member/run.ts';
import { getProtocol } from '#protocols/registry.ts';
import { runDestinationCheck } from '#vault/members/check.ts';
import { readMember, readMembers, updateMember } from '#vault/members/members.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { createHistoryFixture, type HistoryFixture } from '../../support/chain/toy-history.ts';
import { buildBranch, extendChain } from '../../support/chain/toy-network.ts';
import { findVersitygw } from '../../support/emulators/versitygw.ts';
import { PROXY_FAULTS, type ProxyFault } from '../../support/faulty-proxy.ts';
import { deliverOrThrow } from '../../support/members/deliver-or-throw.ts';
import { MembersOnS3, NETWORK, type TransferMode } from '../../support/members/on-s3.ts';
import { createSeededRandom, type SeededRandom } from '../../support/seeded-random.ts';
import { IS_LONG_RUN, listSeeds, testInLongRun } from '../../support/seeds.ts';

const seeds = listSeeds(IS_LONG_RUN ? 5 : 1);

const MEMBERS = Array.from({ length: 10 }, (_, n) => `m${n}`);
const [JOINER = '', HIJACKED = '', SLOW = '', ...REST] = MEMBERS;
const DOWN = REST.slice(0, 3);
const SHARED = /^(chain\/|keys\/|format\.json)/;
const HOUR = 3_600_000;

/** By a member's number: from bucket to bucket, as bodies, or as uploads in parts. */
const WAYS: readonly TransferMode[] = [
  ...(['copies', 'bodies', 'copies', 'bodies'] as const),
  'copies',
  'bodies',
  'copies',
  'parts',
];
const wayOf = (id: string): TransferMode => WAYS[Number(id.slice(1)) % WAYS.length] ?? 'copies';

interface Stages {
  readonly fixture: HistoryFixture;
  /** Objects run by run, in the order in which they were written. */
  readonly stages: readonly (readonly (readonly [string, Uint8Array])[])[];
}

/** A history by the real steps: each stage is runs of the chain, of so many new blocks each. A run exports 100 files at most. */
async function historyOf(stages: readonly (readonly number[])[], blocksPerFile: number): Promise<Stages> {
  const fixture = await createHistoryFixture(0, { blocksPerFile });
  const { vault, node } = fixture;
  const written: (readonly [string, Uint8Array])[][] = [];
  for (const [at, runs] of stages.entries()) {
    const before = new Set(vault.objects.keys());
    for (const [nth, blocks] of runs.entries()) {
      node.chain = await extendChain(node.chain, node.chain.blocks.length, buildBranch(blocks, 1));
      await fixture.run(`stage-${at}-${nth}`);
    }
    written.push([...vault.objects].filter(([key]) => !before.has(key)));
  }
  return { fixture, stages: written };
}

/** What was met, over all runs. */
const tally: Record<string, number> = {};
const count = (what: string) => {
  tally[what] = (tally[what] ?? 0) + 1;
};

class Run {
  readonly #s3: MembersOnS3;
  readonly #random: SeededRandom;
  readonly #history: Stages;
  readonly #name: string;
  readonly #vault: Vault;
  #stage = 0;
  #hours = 0;
  #hijacked = false;

  static async begin(s3: MembersOnS3, history: Stages, name: string, random: SeededRandom): Promise<Run> {
    return new Run(s3, history, { name, random, vault: await s3.vault(`vault-${name}`) });
  }

  private constructor(s3: MembersOnS3, history: Stages, of: { name: string; random: SeededRandom; vault: Vault }) {
    this.#s3 = s3;
    this.#history = history;
    this.#random = of.random;
    this.#name = of.name;
    this.#vault = of.vault;
  }

  bucketOf = (id: string): string => `${id}-${this.#name}`;

  get #ports() {
    const clock = { now: () => new Date(Date.now() + this.#hours * HOUR) };
    const openDestination = ({ member: id }: Member) =>
      this.#s3.destination(id, this.bucketOf(id), wayOf(id), `vault-${this.#name}`);
    const { signer } = this.#history.fixture.keys;
    return { vault: this.#vault, clock, network: NETWORK, by: 'a test', openDestination, signer };
  }

  async grow(): Promise<void> {
    for (const [key, bytes] of this.#history.stages[this.#stage++] ?? []) await this.#vault.putOnce(key, bytes);
  }

  async join(id: string): Promise<void> {
    const bucket = this.bucketOf(id);
    await this.#s3.open(id, bucket, { versions: id !== HIJACKED });
    const destination = { ...this.#s3.openDestination(id), bucket };
    const { value } = await updateMember(this.#ports, id, { what: 'register', destination });
    expect((await runDestinationCheck(this.#ports, value)).check?.faults).toEqual([]);
    await updateMember(this.#ports, id, { what: 'set', environmentBackupTarget: true });
  }

  /** A request now and then meets something, wherever it goes; those that are down meet it nearly always. */
  trouble(): void {
    const faults = (p: number, of: readonly ProxyFault[]) => () =>
      this.#random.chance(p) ? this.#random.one(of) : undefined;
    const { line } = this.#s3;
    for (const id of MEMBERS) line.set(this.bucketOf(id), { fault: faults(0.04, PROXY_FAULTS) });
    line.set(this.bucketOf(SLOW), { fault: faults(0.04, PROXY_FAULTS), slowMs: 10 });
    line.set(`vault-${this.#name}`, { fault: faults(0.04, ['busy', 'cut', 'cut after']) });
    for (const id of DOWN) {
      const bucket = this.bucketOf(id);
      const what = this.#random.one(['is away', 'storms', 'is shut', 'is shut in the middle', 'is well'] as const);
      count(what);
      if (what === 'is away') line.set(bucket, { fault: faults(1, ['busy', 'cut']) });
      if (what === 'storms') line.set(bucket, { fault: faults(0.7, PROXY_FAULTS) });
      if (what.startsWith('is shut')) {
        const after = what === 'is shut' ? 0 : this.#random.below(20);
        line.after(bucket, after, () => this.#s3.shutOut(id, bucket));
      }
    }
  }

  /** In the middle of what is under way to that member, or before it. */
  hijackWithin(requests: number): void {
    const bucket = this.bucketOf(HIJACKED);
    this.#s3.line.after(bucket, this.#random.below(requests), async () => {
      this.#hijacked = true;
      await this.#s3.hijack(HIJACKED, bucket);
    });
  }

  /** One delivery, by one process to all or by an execution of its own to each; who is up is whole after it. */
  async step(meanwhile: () => Promise<unknown>): Promise<void> {
    const before = await this.keysOf(this.#vault);
    const up = (await this.members()).filter(({ member }) => member !== HIJACKED && !DOWN.includes(member));
    await Promise.all([this.deliver(), sleep(this.#random.below(100)).then(meanwhile)]);
    for (const { member } of up) {
      expect({ member, lacks: await this.#lacks(member, before) }).toEqual({ member, lacks: [] });
    }
    // All of them are proved at the end; meanwhile those that fail.
    await Promise.all(DOWN.map((member) => this.prove(member)));
    this.#hours += 2;
  }

  async members(): Promise<Member[]> {
    return (await readMembers(this.#vault)).members.map(({ value }) => value);
  }

  async deliver(): Promise<void> {
    const members = await this.members();
    if (this.#random.chance(0.7)) {
      count('delivered together');
      return void (await deliverOrThrow({ ...this.#ports, signal: AbortSignal.any([]) }, members));
    }
    count('delivered one by one');
    const journal = { note: () => {}, failure: () => {} };
    const due = members.filter((member) => isDeliveryDue(member, this.#ports.clock.now()));
    const ports = { ...this.#ports, journal, serves: () => true, timeBudgetMs: 20_000 };
    const turns = async ({ member }: Member): Promise<void> => {
      // As the state machine does.
      while ((await deliverMember({ member }, ports)).more) count('went on');
    };
    await Promise.all(due.map(turns));
  }

  async keysOf(vault: Vault): Promise<string[]> {
    return (await Array.fromAsync(vault.list(''))).map(({ key }) => key).filter((key) => SHARED.test(key));
  }

  share = (id: string): Vault => this.#s3.share(id, this.bucketOf(id));

  async #lacks(id: string, keys: readonly string[]): Promise<string[]> {
    const held = new Set(await this.keysOf(this.share(id)));
    return keys.filter((key) => !held.has(key));
  }

  /** What lies at a member proves itself, with the member's own credentials and our public key. */
  async prove(member: string, { whole = false } = {}): Promise<void> {
    const vault = this.share(member);
    if (!whole && (await vault.stat('chain/consortium/manifests/00000001.json')) === undefined) return;
    const proof = {
      vault,
      publicKeys: [this.#history.fixture.keys.publicKey],
      lookupProtocol: getProtocol,
      depth: 'bytes',
    } as const;
    const { status, findings, chains } = await verifyVault(proof);
    const bad = [...findings, ...chains.flatMap((chain) => chain.findings)].filter(({ level }) => level !== 'note');
    expect({ member, status, bad }).toEqual({ member, status: 'proven', bad: [] });
  }

  /** Whoever was refused is let in again, checked and resumed; then all have all of it, and nothing is left to do. */
  async heal(): Promise<void> {
    for (const id of DOWN) {
      await this.#s3.letIn(id, this.bucketOf(id));
      this.#s3.line.after(this.bucketOf(id), Number.POSITIVE_INFINITY, async () => {});
      this.#s3.line.set(this.bucketOf(id), {});
      const member = (await readMember(this.#vault, id))?.value;
      if (member?.state !== 'suspended') continue;
      count('resumed');
      expect((await runDestinationCheck(this.#ports, member)).check?.faults).toEqual([]);
      await updateMember(this.#ports, id, { what: 'resume' });
    }
    await this.deliver();
    const all = await this.keysOf(this.#vault);
    for (const member of MEMBERS.filter((each) => each !== HIJACKED)) {
      expect({ member, keys: await this.keysOf(this.share(member)) }).toEqual({ member, keys: all });
    }
    await Promise.all(MEMBERS.filter((each) => each !== HIJACKED).map((each) => this.prove(each, { whole: true })));
  }

  /** Each key has one body for ever; who bought the name of a bucket got nothing with it. */
  async inspect(): Promise<void> {
    for (const id of MEMBERS.filter((each) => each !== HIJACKED)) {
      for (const [key, { etags, deleted }] of await this.#s3.versions(id, this.bucketOf(id))) {
        const isOurs = SHARED.test(key.slice(getMemberPrefix(NETWORK, id).length));
        // The condition of a copy is not known to this server: a copy whose answer was lost is made again, from the same.
        const isCopied = wayOf(id) === 'copies' && key.endsWith('.rlp');
        const written = isCopied ? new Set(etags).size : etags.length;
        if (isOurs) expect({ id, key, written, deleted }).toEqual({ id, key, written: 1, deleted: false });
      }
    }
    expect(this.#hijacked).toBe(true);
    expect(await this.#s3.heldByThief(this.bucketOf(HIJACKED))).toBe(0);
    const { state, fault } = (await readMember(this.#vault, HIJACKED))?.value ?? {};
    expect({ state, fault: fault?.name }).toEqual({ state: 'suspended', fault: 'ACCESS_DENIED' });
  }
}

/** From nine members and a first run of the chain to ten members that have all of it. */
async function wholeRun(s3: MembersOnS3, history: Stages, name: string, random: SeededRandom): Promise<void> {
  const run = await Run.begin(s3, history, name, random);
  await run.grow();
  await Promise.all(MEMBERS.filter((each) => each !== JOINER).map((each) => run.join(each)));
  run.trouble();
  // A fill has so many requests at least, and so has what a run of the chain brings.
  const early = random.chance(0.5);
  if (early) run.hijackWithin(7);
  await run.step(() => run.grow());
  run.trouble();
  if (!early) run.hijackWithin(5);
  await run.step(() => run.join(JOINER));
  await run.grow();
  await run.heal();
  await run.inspect();
}

const binary = findVersitygw();
if (binary === undefined) {
  describe.skip('delivery on versitygw (not in the cache nor on PATH: run scripts/install-versitygw.sh)', () => {
    test('skipped: delivery to buckets needs versitygw', () => {});
  });
} else {
  describe('delivery to buckets of ten other accounts, on a real S3 server over a faulty connection', () => {
    let s3: MembersOnS3;
    beforeAll(async () => {
      s3 = await MembersOnS3.start(binary, MEMBERS);
    });
    afterAll(() => s3?.[Symbol.asyncDispose]());

    test(`consortium members’ buckets get every file in ${seeds.length} runs with random faults`, async () => {
      const history = await historyOf([[4], [2], [2]], 4);
      for (const seed of seeds) {
        await wholeRun(s3, history, `run-${seed}`, createSeededRandom(seed)).catch((cause: unknown) => {
          throw new Error(`SEED=${seed}`, { cause });
        });
      }
      console.info(`${seeds.length} runs`, tally, s3.line.met);
      if (seeds.length > 1) expect([...s3.line.met.keys()].sort()).toEqual([...PROXY_FAULTS].sort());
    }, 1_200_000);

    const perRun = 100;
    testInLongRun(
      `${5 * perRun} files are uploaded to the buckets of ten consortium members`,
      async () => {
        const history = await historyOf([[perRun, perRun], [perRun, perRun], [perRun]], 1);
        const files = history.stages.flat().filter(([key]) => key.endsWith('.rlp'));
        expect(files).toHaveLength(5 * perRun);
        await wholeRun(s3, history, 'files', createSeededRandom(500));
      },
      1_200_000,
    );
  });
}
