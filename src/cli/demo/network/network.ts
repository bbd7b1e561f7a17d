import { randomBytes } from 'node:crypto';
import { type CausalLoad, startSimulatedLedgerTraffic } from './causal-load.ts';
import { createDemoTables, insertFillerEvents } from './databases.ts';
import type { Engine } from './engines.ts';
import { type OAuthServer, startOAuthServer } from './oauth-server.ts';
import { createDemoParticipant, type DemoParticipant } from './participant.ts';
import { startValidatorEndpoint, type ValidatorEndpoint } from './validator-endpoint.ts';

export interface NetworkOptions {
  readonly engine: Engine;
  /** Megabytes of filler events in the participant's database, which set the size of its dump. */
  readonly megabytes: number;
  readonly updatesPerSecond: number;
  readonly who?: DemoParticipant;
  readonly now: () => Date;
}

/** A running toy validator: databases, load, and the two services that a backup calls. */
export interface DemoNetwork {
  readonly engine: Engine;
  readonly who: DemoParticipant;
  /** The simulated ledger traffic. Each call of `resume` starts a new one. */
  readonly load: CausalLoad;
  readonly oauth: OAuthServer;
  readonly endpoint: ValidatorEndpoint;
  /** Credentials for the OAuth server. */
  readonly client: { readonly clientId: string; readonly clientSecret: string; readonly audience: string };
  /** Stops the node's work and closes its connections. Databases and services keep running. */
  halt(): Promise<void>;
  /** Starts the node again with the current state of its databases. */
  resume(): Promise<void>;
  /** Stops everything, including the engine. Rejects if the load has failed. */
  stop(): Promise<void>;
}

export async function startDemoNetwork(options: NetworkOptions): Promise<DemoNetwork> {
  const { engine, now } = options;
  const stops: (() => Promise<void>)[] = [engine.stop];
  // Stops in reverse order, and continues after errors.
  const stop = async () => {
    const failures: unknown[] = [];
    for (let end = stops.pop(); end !== undefined; end = stops.pop()) {
      await end().catch((error: unknown) => failures.push(error));
    }
    if (failures.length > 0) throw failures[0];
  };
  try {
    const who = options.who ?? createDemoParticipant('demo-validator');
    await createDemoTables(engine.databases, who);
    await insertFillerEvents(engine.databases.participant, options.megabytes, now());
    const client = {
      clientId: 'ledgerhold-demo',
      clientSecret: randomBytes(24).toString('base64url'),
      audience: 'https://validator.demo.localhost',
    };
    const oauth = await startOAuthServer({ ...client, now });
    stops.push(oauth.stop);
    const endpoint = await startValidatorEndpoint({ participant: who, accepts: oauth.accepts });
    stops.push(endpoint.stop);
    const startLoad = () =>
      startSimulatedLedgerTraffic({ ...engine.databases, updatesPerSecond: options.updatesPerSecond, now });
    let load = await startLoad();
    stops.push(() => load.stop());
    const stopLoadAndDisconnect = async () => {
      await load.stop();
      if (engine.kind === 'postgres') await engine.disconnect();
    };
    const restartLoad = async () => {
      load = await startLoad();
    };
    return {
      engine,
      who,
      oauth,
      endpoint,
      client,
      halt: stopLoadAndDisconnect,
      resume: restartLoad,
      stop,
      get load() {
        return load;
      },
    };
  } catch (error) {
    await stop();
    throw error;
  }
}
