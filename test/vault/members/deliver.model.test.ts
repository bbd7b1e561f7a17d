import { beforeAll, describe, expect, test } from '@jest/globals';
import { getMemberKey } from '#vault/layout/layout.ts';
import { storeSignerPublicKey } from '#vault/logs/trust.ts';
import { isDamageError } from '#vault/members/deliverables.ts';
import { updateMember } from '#vault/members/members.ts';
import {
  DeliveryModel,
  type DeliveryOutcome,
  type DeliveryRequest,
  newSigner,
} from '../../support/members/delivery-model.ts';
import { checkReceiptInvariants, checkReceiptsVerify } from '../../support/members/receipt-invariants.ts';
import { sharedToySigner } from '../../support/members/toy-deliveries.ts';
import { createSeededRandom, type SeededRandom } from '../../support/seeded-random.ts';
import { IS_LONG_RUN, listSeeds } from '../../support/seeds.ts';

const seeds = listSeeds(IS_LONG_RUN ? 100 : 15);

const MEMBERS = Array.from({ length: 10 }, (_, n) => `m${n}`);
const [JOINER = '', HIJACKED = '', SLOW = '', ...REST] = MEMBERS;
const DOWN = REST.slice(0, 3);
/** Wants one chain of two. */
const PICKY = REST[3] ?? '';
/** Takes no chain files, and never has. */
const WITNESS = REST[4] ?? '';

/** The registry with nine members, as every run begins. */
let begun: ReadonlyMap<string, Uint8Array>;
beforeAll(async () => {
  const model = new DeliveryModel(createSeededRandom(0));
  for (const id of MEMBERS.filter((each) => each !== JOINER)) await model.join(id, `/${id}/1`);
  await updateMember(model.registry, PICKY, { what: 'set', chains: ['consortium'] });
  await model.set(WITNESS, 'no files');
  await storeSignerPublicKey(model.vault, sharedToySigner);
  begun = model.vault.objects;
});

const counts: Record<string, number> = {};
const count = (what: string) => {
  counts[what] = (counts[what] ?? 0) + 1;
};

/** One run: what it did, in order, for whoever reads the seed. */
class Run {
  readonly model: DeliveryModel;
  readonly did: string[] = [];
  readonly #random: SeededRandom;
  #files = 0;
  #grown = Promise.resolve();
  /** Have another place than what anybody has seen. */
  #moves = 1;

  constructor(random: SeededRandom) {
    this.#random = random;
    this.model = new DeliveryModel(random, begun);
    this.model.without.set(WITNESS, Number.NEGATIVE_INFINITY);
    this.model.everWithout.add(WITNESS);
    this.model.placeAt(`/${SLOW}/1`).mode = 'slow';
  }

  /** One run seals after the other. */
  grow = (): Promise<void> => {
    this.#grown = this.#grown.then(() => this.#grow());
    return this.#grown;
  };

  async #grow(): Promise<void> {
    const { model } = this;
    const history = this.#random.one(model.histories);
    if (this.#random.chance(0.1) && history.signer !== newSigner) {
      for (const each of model.histories) Object.assign(each, { signer: newSigner, endorser: sharedToySigner });
      this.did.push('rotate');
    }
    const least = history.isEmpty ? 1 : 0;
    const bodies = Array.from({ length: least + this.#random.below(2) }, () => Buffer.from(`file ${this.#files++}`));
    if (this.#random.chance(0.15)) await history.reorganise(...bodies);
    else await history.seal(...bodies);
  }

  /** Something that people do, at any moment. Members that must be whole all the while are left alone. */
  act = async (): Promise<void> => {
    const { model } = this;
    const id = this.#random.one([...DOWN, JOINER]);
    const acts = ['grow', 'grow', 'off', 'on', 'suspended', 'move', 'join', 'steal', 'no files', 'files', 'no files'];
    const what = this.#random.one(acts);
    this.did.push(`${what} ${id}`);
    count(what);
    if (what === 'grow') return this.grow();
    if (what === 'steal') return void (model.placeAt(`/${HIJACKED}/1`).stolen = true);
    if (what === 'join') return this.#join(JOINER);
    if (what === 'move') return this.#join(id);
    const known = model.vault.objects.has(getMemberKey(id, 1));
    if (known) await model.set(id, what as 'on');
  };

  async #join(id: string): Promise<void> {
    // Whoever has joined stays where it is, mostly.
    if (id === JOINER && this.model.vault.objects.has(getMemberKey(id, 1)) && this.#random.chance(0.8)) return;
    await this.model.join(id, `/${id}/${++this.#moves}`);
    this.model.off.delete(id);
  }

  /** What delivers in this step. */
  asked(): DeliveryRequest {
    const at = 1 + this.#random.below(this.#random.one([20, 150, 500]));
    const after = this.#random.chance(0.5);
    const doomed = this.#random.next();
    return {
      ...(doomed < 0.15 && { doom: { at, what: 'dies', after } }),
      ...(doomed > 0.9 && { doom: { at, what: 'fails', after } }),
      ...(this.#random.chance(0.15) && { bounds: { objects: 1 + this.#random.below(25) } }),
      ...(this.#random.chance(0.1) && { patience: this.#random.below(300) }),
    };
  }

  /** Breaks one object of the vault; resolves to what brings it back, and to whose it is. */
  damage(): { what: string; mend: () => void } | undefined {
    const { objects } = this.model.vault;
    const what = this.#random.one([
      '\\.rlp$',
      'records/',
      '^chain/.*manifests/.*json$',
      'agreement',
      '^deliveries/m.*json$',
    ]);
    const keys = [...objects.keys()].filter((key) => new RegExp(what).test(key));
    if (keys.length === 0) return undefined;
    const key = this.#random.one(keys);
    const bytes = objects.get(key) ?? new Uint8Array();
    this.model.sealed.set(key, bytes);
    // A newest receipt that is missing is one that was never written: that is for whoever has another copy to find.
    if (this.#random.chance(0.3) && !key.startsWith('deliveries/')) objects.delete(key);
    else objects.set(key, Buffer.concat([bytes.subarray(1), Buffer.from('!')]));
    const mend = () => {
      objects.set(key, bytes);
      this.model.sealed.delete(key);
    };
    return { what: key, mend };
  }

  async step(): Promise<void> {
    const { model } = this;
    for (const id of DOWN) {
      const mode = this.#random.one([
        'well',
        'well',
        'away',
        'away',
        'loses answers',
        'loses answers',
        'loses answers',
        'refuses',
        'refuses',
        'hangs',
      ] as const);
      model.placeOf(id).mode = mode;
    }
    model.middle.clear();
    for (let n = this.#random.below(3); n > 0; n--) model.middle.set(model.puts + 1 + this.#random.below(90), this.act);
    const damaged = this.#random.chance(0.12) ? this.damage() : undefined;
    const before = model.shared();
    const asked = [this.asked(), ...(this.#random.chance(0.15) ? [this.asked()] : [])];
    this.did.push(`deliver ${JSON.stringify(asked)}${damaged === undefined ? '' : ` with ${damaged.what} damaged`}`);
    const all = await model.time.drive(Promise.all(asked.map((each) => model.deliver(each))));
    damaged?.mend();
    for (const [n, ended] of all.entries()) this.#lawsOfEnd(ended, asked[n] ?? {}, before, damaged?.what);
    this.#receiptLaws(false);
  }

  /** A delivery that was let end has brought to every member that is well what there was when it began. */
  #lawsOfEnd(
    ended: DeliveryOutcome,
    asked: DeliveryRequest,
    before: readonly string[],
    damaged: string | undefined,
  ): void {
    const { model } = this;
    count(ended.error === undefined ? 'ended' : 'rejected');
    for (const { member, since } of ended.failed ? [] : ended.refused) {
      const now = model.member(member);
      if (now.since !== since || now.state === 'suspended') continue;
      model.broken.push(`${member} refused, and is ${now.state}`);
    }
    const wasStopped = ended.error instanceof Error && ended.error.message === 'told to end';
    if (ended.failed || asked.bounds !== undefined || asked.patience !== undefined) return;
    if (ended.error !== undefined && !wasStopped && !(damaged !== undefined && isDamageError(ended.error))) {
      model.broken.push(`a delivery rejected: ${ended.error instanceof Error ? ended.error.message : 'no error'}`);
    }
    const node = damaged?.startsWith('chain/') ? damaged.split('/')[1] : undefined;
    const ofOne = damaged?.startsWith('deliveries/') ? damaged.split('/')[1] : undefined;
    for (const id of [SLOW, ...REST.slice(3)].filter((each) => each !== ofOne)) {
      const { objects } = model.placeOf(id);
      const wanted = model.shared(model.member(id));
      const lacks = before.filter((key) => !objects.has(key) && wanted.includes(key));
      const [first] = lacks.filter((key) => node === undefined || !key.startsWith(`chain/${node}/`));
      if (first !== undefined) model.broken.push(`${id} is well, and lacks ${first}`);
      if (ended.ends?.[id]?.fault) model.broken.push(`${id} is well, and is said to have failed`);
    }
  }

  #receiptLaws(atRest: boolean): void {
    for (const id of MEMBERS) {
      if (!this.model.vault.objects.has(getMemberKey(id, 1))) continue;
      this.model.broken.push(...checkReceiptInvariants(this.model, id, atRest && !this.model.placeOf(id).stolen));
    }
  }

  /** All is mended, and everybody but the hijacked one is to have everything, and then nothing is left to do. */
  async heal(): Promise<void> {
    const { model } = this;
    model.middle.clear();
    if (!model.vault.objects.has(getMemberKey(JOINER, 1))) await this.#join(JOINER);
    for (const id of MEMBERS.filter((each) => each !== HIJACKED)) {
      const place = model.placeOf(id);
      place.mode = id === SLOW ? 'slow' : 'well';
      // One that is degraded comes back by itself.
      if (model.member(id).state === 'suspended') await model.set(id, 'resumed');
      await model.set(id, 'on');
      if (id !== WITNESS && this.#random.chance(0.7)) await model.set(id, 'files');
    }
    model.time.pass(7200);
    await model.time.drive(model.deliver({ patience: 600_000 }));
    await this.#lawsOfRest();
  }

  async #lawsOfRest(): Promise<void> {
    const { model } = this;
    for (const id of MEMBERS) {
      const place = model.placeOf(id);
      const member = model.member(id);
      const { state } = member;
      const [lacks] = model.shared(member).filter((key) => !place.objects.has(key));
      if (place.stolen && lacks !== undefined && state === 'active')
        model.broken.push(`${id} is another’s, and active`);
      if (place.stolen) continue;
      const mayHave = id === WITNESS ? member : { chains: member.chains };
      const [more] = model.held(place).filter((key) => !model.shared(mayHave).includes(key));
      if (state !== 'active') model.broken.push(`${id} has come to rest, and is ${state}`);
      if (lacks !== undefined) model.broken.push(`${id} never got ${lacks}: it is ${state}`);
      if (more !== undefined) model.broken.push(`${id} has ${more}, which is not for it`);
    }
    this.#receiptLaws(true);
    // Every third run: a delivery that has nothing to do costs as much as one that has, and so does a proof.
    if (this.model.puts % 3 !== 0) return;
    model.broken.push(...(await checkReceiptsVerify(model)));
    const puts = model.puts;
    const keys = model.vault.objects.size;
    await model.time.drive(model.deliver());
    if (model.puts !== puts || model.vault.objects.size !== keys) model.broken.push('a rerun did something');
  }
}

async function runOf(seed: number): Promise<Run> {
  const random = createSeededRandom(seed);
  const run = new Run(random);
  await run.grow();
  for (const key of ['keys/secret.key', 'sets/v/manifests/00000001.json', 'leases/consortium/x/00000001.json'])
    run.model.vault.objects.set(key, Buffer.from('private'));
  for (let step = 1 + random.below(2); step > 0; step--) {
    if (random.chance(0.8)) await run.grow();
    if (random.chance(0.4)) await run.act().catch(() => {});
    if (random.chance(0.3)) run.model.time.pass(random.one([10, 100, 4000]));
    await run.step();
    if (run.model.broken.length > 0) return run;
  }
  await run.heal();
  return run;
}

describe('delivery to ten members, some of which fail at random', () => {
  test(`uploads to consortium members stay correct in ${seeds.length} seeded runs with random failures`, async () => {
    const began = performance.now();
    for (const seed of seeds) {
      const { model, did } = await runOf(seed);
      expect({ seed, did: model.broken.length > 0 ? did : [], broken: model.broken.slice(0, 5) }).toEqual({
        seed,
        did: [],
        broken: [],
      });
    }
    console.info(`${seeds.length} runs in ${Math.round(performance.now() - began)} ms: ${JSON.stringify(counts)}`);
  }, 2_400_000);

  test('after random upload faults, consortium members still end up with their files from a 500-file vault', async () => {
    const run = new Run(createSeededRandom(500));
    const { model } = run;
    // One that is slow, and was kept from it before, has hundreds of objects to catch up with.
    model.patience = 600_000;
    for (let n = 0; n < 25; n++) {
      const files = Array.from({ length: 20 }, (_, each) => Buffer.from(`large ${n} ${each}`));
      await model.histories[n % 2]?.seal(...files);
      if (n % 5 === 4) await run.step();
    }
    await run.heal();
    expect(model.broken).toEqual([]);
    expect(model.shared().filter((key) => key.endsWith('.rlp')).length).toBeGreaterThanOrEqual(500);
  });
});
