import type { IncomingMessage, ServerResponse } from 'node:http';
import { type CausalLoad, startSimulatedLedgerTraffic } from '#cli/demo/network/causal-load.ts';
import { createDemoTables } from '#cli/demo/network/databases.ts';
import { APP_DATABASE, PARTICIPANT_DATABASE, type PostgresEngine } from '#cli/demo/network/engines.ts';
import { readRequestBody, sendJson } from '#cli/demo/network/loopback-server.ts';
import { createDemoParticipant, type DemoParticipant } from '#cli/demo/network/participant.ts';
import { buildIdentitiesDump } from '#cli/demo/network/validator-endpoint.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';

export const SPLICE_VERSION = '0.7.3';

/** The wallet user of the validator's own party. Splice onboards it at every start. */
export const OPERATOR = 'administrator';

/** The app's own user. Only it administers the participant, so only it may call `v0/admin`. */
const APP_USER = 'ledger-api-user';

/** As in the `.env` of Splice's Compose files. */
const AUDIENCE = 'https://validator.example.com';

/** The app's settings, from Helm values or from the options of `start.sh`. */
export interface SpliceSettings {
  readonly partyHint: string;
  readonly nodeIdentifier: string;
  /** The text of the identities to import. */
  readonly identities?: string | undefined;
  readonly migratesParties?: boolean | undefined;
  readonly partiesToMigrate?: readonly string[] | undefined;
}

/** Only the characters of the tests' users. */
const toPartyHint = (user: string): string => user.replaceAll('_', '__').replaceAll('|', '_007c');

/** A start ends after this many requests for the readiness, so that no test depends on time. */
const SLOW_START_REQUESTS = 3;

/**
 * A validator as Splice 0.7.3 was recorded: its API, its users, and the settings that it refuses. The network keeps the
 * parties, wallets and coins, and the participant's database keeps the users.
 */
export class FakeSpliceNode {
  readonly log: string[] = [];
  readonly #engine: PostgresEngine;
  readonly #parties = new Map<string, { host: string; coins: number }>();
  readonly #wallets = new Map<string, string>();
  /** The participants that have run. */
  readonly #knownIds = new Set<string>();
  #who: DemoParticipant;
  #load: CausalLoad | undefined;
  #state: 'stopped' | 'starting' | 'failing' | 'ready' = 'stopped';
  #requestsUntilReady = 0;

  constructor(engine: PostgresEngine, nodeIdentifier: string) {
    this.#engine = engine;
    this.#who = createDemoParticipant(nodeIdentifier);
  }

  get isRunning(): boolean {
    return this.#state !== 'stopped';
  }

  /** Counts as a request for the readiness. */
  pollReadiness(): boolean {
    if (this.#state === 'starting' && --this.#requestsUntilReady < 0) this.#state = 'ready';
    return this.#state === 'ready';
  }

  /** With settings that it refuses, the app keeps its connections but never gets ready, and the participant runs. */
  async start(settings: SpliceSettings): Promise<void> {
    await this.stop();
    const isNew = await this.#createMissingDatabases();
    if (isNew) await this.#createTables(settings);
    this.#load = await startSimulatedLedgerTraffic({
      ...this.#engine.databases,
      updatesPerSecond: 5,
      now: () => new Date(),
    });
    const refusal = await this.#initialize(settings, isNew);
    if (refusal !== undefined) this.log.push(refusal);
    this.#state = refusal === undefined ? 'starting' : 'failing';
    this.#requestsUntilReady = SLOW_START_REQUESTS;
  }

  async stop(): Promise<void> {
    this.#state = 'stopped';
    // The load fails when its databases are lost.
    await this.#load?.stop().catch(() => {});
    await this.#engine.disconnect();
  }

  /** Answers a request below `/api/validator/`. The subject of the token is the user. */
  async answer(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    if (!this.isRunning) return request.socket.destroy();
    const path = request.url?.replace('/api/validator/', '');
    if (path === 'livez') return response.writeHead(200).end();
    if (path === 'readyz') return response.writeHead(this.pollReadiness() ? 200 : 503).end();
    if (path === 'version')
      return sendJson(response, 200, { version: SPLICE_VERSION, commit_ts: '2026-01-01T00:00:00Z' });
    if (this.#state !== 'ready') return sendJson(response, 404, { error: 'The requested resource could not be found' });
    const claims = request.headers.authorization?.split('.')[1] ?? '';
    const { sub: user, aud }: { sub: string; aud: string } = JSON.parse(Buffer.from(claims, 'base64url').toString());
    if (aud !== AUDIENCE) return sendJson(response, 401, { error: 'The supplied authentication is invalid' });
    if (path === 'v0/register')
      return sendJson(response, 200, { party_id: await this.#onboard(user, toPartyHint(user)) });
    const primaryParty = await this.#findPrimaryParty(user);
    if (path?.startsWith('v0/admin/') ? user !== APP_USER : primaryParty === undefined)
      return sendJson(response, 403, { error: `Authorization Failed for ${user}` });
    if (path === 'v0/admin/users' && request.method === 'POST') return this.#bindUser(request, response);
    if (path === 'v0/admin/users') return sendJson(response, 200, { usernames: [...this.#wallets.keys()] });
    if (path === 'v0/admin/participant/identities')
      return sendJson(response, 200, { ...buildIdentitiesDump(this.#who), version: SPLICE_VERSION });
    const party = this.#parties.get(this.#wallets.get(user) ?? '');
    if (party?.host !== this.#who.id) return sendJson(response, 404, { error: `No wallet found for user '${user}'` });
    if (primaryParty !== this.#wallets.get(user))
      return sendJson(response, 403, { error: `Authorization Failed for ${user}` });
    if (path === 'v0/wallet/tap') party.coins += Number(JSON.parse(await readRequestBody(request)).amount);
    return sendJson(response, 200, { effective_unlocked_qty: party.coins.toFixed(10) });
  }

  async #findPrimaryParty(user: string): Promise<string | undefined> {
    const { rows } = await this.#engine.databases.participant.query('SELECT * FROM lapi_users WHERE user_id = $1', [
      user,
    ]);
    return (rows[0] as { primary_party: string } | undefined)?.primary_party;
  }

  async #bindUser(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const { name, party_id: party, createPartyIfMissing } = JSON.parse(await readRequestBody(request));
    if (!this.#parties.has(party) && createPartyIfMissing !== true)
      return sendJson(response, 400, { error: `Provided parties have not been found: ${party}` });
    return sendJson(response, 200, { party_id: await this.#onboard(name, party.slice(0, party.lastIndexOf('::'))) });
  }

  /** Resolves to whether the participant's database is empty. */
  async #createMissingDatabases(): Promise<boolean> {
    const admin = await connectPostgres(this.#engine.server.url('postgres'));
    try {
      const { rows } = await admin.query<{ datname: string }>('SELECT datname FROM pg_database');
      const existing = rows.map(({ datname }) => datname);
      // As in Splice's Compose files and Helm charts. A database that a restore has kept counts too.
      if (!existing.includes(PARTICIPANT_DATABASE) && existing.some((name) => name.startsWith('participant')))
        throw new Error('no participant database is created beside another one');
      for (const name of [APP_DATABASE, PARTICIPANT_DATABASE])
        if (!existing.includes(name)) await admin.query(`CREATE DATABASE ${name}`);
    } finally {
      await admin.end();
    }
    const { participant } = this.#engine.databases;
    return (await participant.query(`SELECT FROM pg_tables WHERE tablename = 'lapi_users'`)).rows.length === 0;
  }

  async #createTables({ nodeIdentifier: identifier, partyHint }: SpliceSettings): Promise<void> {
    const { app, participant } = this.#engine.databases;
    this.#who = { ...this.#who, identifier, id: `PAR::${identifier}::${this.#who.namespace}` };
    await createDemoTables({ app, participant }, this.#who);
    await participant.exec('CREATE TABLE lapi_users (user_id varchar PRIMARY KEY, primary_party varchar)');
    await app.exec(
      'CREATE TABLE validator.validator_acs_store (event_number bigserial, user_party text, user_name text UNIQUE)',
    );
    await app.query(`UPDATE validator.store_descriptors SET descriptor = descriptor || $1`, [
      { party: this.#toParty(partyHint) },
    ]);
  }

  /** Resolves to the error in the app's log, if it refuses to start. */
  async #initialize(settings: SpliceSettings, isNew: boolean): Promise<string | undefined> {
    const { partyHint, identities, migratesParties } = settings;
    if (migratesParties && identities === undefined)
      return 'ParticipantBootstrappingDumpConfig is required if MigrateValidatorPartyConfig is set';
    const ownParty = this.#wallets.get(OPERATOR) ?? this.#toParty(partyHint);
    if (ownParty !== this.#toParty(partyHint))
      return `PartyId hint ${ownParty.split('::')[0]} does not match configured hint ${partyHint}.`;
    if (isNew && migratesParties) {
      // The network does not know the wallets, so a new participant gets only their parties.
      for (const user of this.#wallets.keys()) if (user !== OPERATOR) this.#wallets.delete(user);
      const { id, keys } = JSON.parse(identities ?? '');
      if (!this.#knownIds.has(id) || keys[0].keyPair !== buildIdentitiesDump(this.#who).keys[0]?.keyPair)
        return `Expected exactly one OwnerToKeyMapping for old node id ${id}`;
      const hosted = [...this.#parties].flatMap(([party, { host }]) => (host === id ? party : []));
      if (settings.partiesToMigrate === undefined)
        this.log.push(
          `Storing all the hosted parties (${hosted.length}) in the database to recover in case of failures.`,
        );
      for (const [party, state] of this.#parties)
        if ((settings.partiesToMigrate ?? hosted).includes(party)) state.host = this.#who.id;
    }
    if ((this.#parties.get(ownParty)?.host ?? this.#who.id) !== this.#who.id) return `${ownParty} is not hosted here`;
    this.#knownIds.add(this.#who.id);
    await this.#onboard(OPERATOR, partyHint);
    return undefined;
  }

  #toParty(hint: string): string {
    return `${hint}::${this.#who.namespace}`;
  }

  /** Creates the user and its wallet, but changes neither if it exists. The app then ingests every wallet whose party its participant hosts. */
  async #onboard(user: string, hint: string): Promise<string> {
    const { app, participant } = this.#engine.databases;
    await participant.query('INSERT INTO lapi_users VALUES ($1, $2) ON CONFLICT DO NOTHING', [
      user,
      this.#toParty(hint),
    ]);
    const party = String(await this.#findPrimaryParty(user));
    if (!this.#parties.has(party)) this.#parties.set(party, { host: this.#who.id, coins: 0 });
    if (!this.#wallets.has(user)) this.#wallets.set(user, party);
    for (const [name, owner] of this.#wallets) {
      if (this.#parties.get(owner)?.host !== this.#who.id) continue;
      await app.query('INSERT INTO validator.validator_acs_store VALUES (DEFAULT, $1, $2) ON CONFLICT DO NOTHING', [
        owner,
        name,
      ]);
      await app.query('INSERT INTO validator.store_descriptors (descriptor) VALUES ($1) ON CONFLICT DO NOTHING', [
        { name: 'DbUserWalletStore', party: owner, participant: this.#who.id },
      ]);
    }
    return party;
  }
}
