import type { AlarmLevel } from '#core/alarms/alarms.ts';
import type { HealthFinding } from '#core/checks/findings.ts';
import { serveOnce, serveUntilAborted } from '#features/serve/serve.ts';
import { createSimulatedContext, readStatus } from './commands.ts';
import { buildNode, NETWORK, parseSimulatedConfig } from './config.ts';
import { switchToProcess } from './ports.ts';
import { Process } from './process.ts';
import { CHAIN, MINUTE, SEQUENCER, Simulation, toKey, VALIDATOR } from './simulation.ts';

export type YearKind =
  'a validator under serve' | 'a validator under cron' | 'a participant and its sequencer' | 'a validator on AWS';

export const PARTICIPANT_ID = `PAR::validator::1220${'ab'.repeat(32)}`;
export const IDENTITIES_URL = 'https://validator.invalid/api/validator';

/** What takes the backups and raises the alarms. */
export interface Scheduler {
  /** How soon a backup starts after its node answers again. */
  readonly catchUpMs: number;
  /** Starts it with the present config. Also after a reboot. */
  start(): Promise<void>;
  stop(): Promise<void>;
  /** The findings with an alarm, as the operator sees them now. */
  listProblems(): Promise<readonly HealthFinding[]>;
}

/** A simulation whose scheduler keeps running while the operator's commands come and go. */
export class Year extends Simulation {
  readonly kind: YearKind;
  declare machine: Process<Simulation>;
  readonly scheduler: Scheduler;

  /** What the config says. */
  host = 'db.invalid';
  apps: string[] = [];

  /** What the validator's parts answer. Undefined: they work. */
  databaseError: Error | undefined;
  identitiesError: Error | undefined;
  /** The errors of the next dumps. */
  dumpErrors: Error[] = [];
  /** How long a dump takes. */
  dumpMs = 0;
  isAppEmpty = false;
  /** The keys of the dumps that hold no data. */
  readonly emptyDumps = new Set<string>();
  receiverRefusesUntil = 0;
  /** Since when the chain makes no block, although its genesis asks for empty ones, and a log file waits for the archiver. */
  chainHaltedAt: number | undefined;
  archiverHungAt: number | undefined;
  readonly packages = ['a1=wallet-1'];

  /** The raised alarms by name, and all that were raised since the present event began. */
  readonly alarms = new Map<string, AlarmLevel>();
  calls: { readonly alarm: string; readonly level: AlarmLevel; readonly what: string }[] = [];
  readonly resolved: string[] = [];
  /** When the validator's dumps began, also those that failed. */
  readonly dumpTimes: number[] = [];

  constructor(
    [seed, counts, isVerbose]: readonly [number, Record<string, number>, boolean],
    kind: YearKind,
    createScheduler: (year: Year) => Scheduler,
    { hasSecondVault = false, hasChain = false } = {},
  ) {
    const nodes = kind === 'a participant and its sequencer' ? [VALIDATOR, SEQUENCER] : [VALIDATOR];
    if (hasChain) nodes.push(CHAIN);
    const plain = { hasSecondVault, hasSnapshots: false, hasRestoreTests: false };
    super(seed, counts, isVerbose, { nodes, keepLast: 3, isEncrypted: true, ...plain });
    this.kind = kind;
    this.scheduler = createScheduler(this);
    this.editConfig({});
    this.boot();
  }

  get isSplice(): boolean {
    return !this.setup.nodes.includes(SEQUENCER);
  }

  /** The validator's databases, in the order of their capture. */
  get components(): string[] {
    return [...this.apps, ...(this.isSplice ? ['validator-app'] : []), 'participant'];
  }

  getAddress = (component: string): string =>
    `postgres://${component === SEQUENCER ? 'sequencer.invalid' : this.host}:5432/${component}`;

  /** The scheduler reads it at its next start. */
  editConfig(change: Partial<Pick<Year, 'host' | 'apps'>>, signing: object = { keyFile: 'signing.pem' }): void {
    Object.assign(this, change);
    const describe = (name: string) => [
      name,
      {
        ...(this.apps.includes(name) && { role: 'app' }),
        postgres: { url: this.getAddress(name).replace('//', '//u@') },
      },
    ];
    const auth = { tokenUrl: 'https://auth.invalid/token', clientId: 'backup', clientSecret: { env: 'SECRET' } };
    const splice = { protocol: 'splice', participant: PARTICIPANT_ID, identities: { url: IDENTITIES_URL, auth } };
    const nodes = this.databaseNodes.map((name) => ({
      name,
      every: '6h',
      ...(this.isSplice ? splice : { protocol: 'canton' }),
      components: Object.fromEntries((name === VALIDATOR ? this.components : [SEQUENCER]).map(describe)),
    }));
    this.config = parseSimulatedConfig({
      network: NETWORK,
      vault: { folder: 'vault' },
      ...(this.setup.hasSecondVault && { secondVault: { folder: 'second' } }),
      signing,
      encryption: { recipients: [toKey(1)] },
      retention: { keepLast: this.setup.keepLast },
      nodes: [...nodes, ...(this.setup.nodes.includes(CHAIN) ? [buildNode(CHAIN, this.setup)] : [])],
    });
    this.configChangedAt = this.trueTime;
  }

  /** Whatever ran before never wakes again. */
  boot(): void {
    this.machine = new Process(this);
    switchToProcess(this.machine);
    this.machine.startInterval(() => this.advanceTime(0), 15 * MINUTE);
  }

  pass = (ms: number): Promise<void> => this.machine.pass(ms);

  setAlarm(alarm: string, level: AlarmLevel | undefined, what = ''): void {
    if (level === undefined ? !this.alarms.delete(alarm) : this.alarms.has(alarm)) return;
    this.log(`    ${alarm} ${level === undefined ? 'ends' : `(${level}): ${what}`}`);
    if (level === undefined) return void this.resolved.push(alarm);
    this.alarms.set(alarm, level);
    this.calls.push({ alarm, level, what });
  }
}

/** A timer that runs the real `serve --once` every 5 minutes, unless the last one is still running. */
export function createCron(year: Year): Scheduler {
  let timer: unknown;
  return {
    ...createServe(year),
    start: async () => {
      let running: Promise<unknown> | undefined;
      const runOnce = () => {
        running ??= serveOnce(createSimulatedContext(year, year.machine, new AbortController().signal))
          .catch((error: unknown) => year.log(`    serve --once has crashed: ${String(error)}`))
          .finally(() => (running = undefined));
      };
      timer = year.machine.startInterval(runOnce, 5 * MINUTE, 0);
      await year.pass(1000);
    },
    stop: async () => year.machine.stopTimer(timer),
  };
}

/** The real `serve`, which runs in the background of the year's machine. */
export function createServe(year: Year): Scheduler {
  let stop = async () => {};
  return {
    catchUpMs: 5 * MINUTE,
    start: async () => {
      const controller = new AbortController();
      const ended = serveUntilAborted(createSimulatedContext(year, year.machine, controller.signal)).catch(
        (error: unknown) => controller.signal.aborted || year.setAlarm('serve has crashed', 'page', String(error)),
      );
      stop = async () => {
        controller.abort(new Error('SIGTERM'));
        await year.machine.drive(ended);
      };
      await year.pass(1000);
    },
    stop: () => stop(),
    listProblems: async () => (await readStatus(year)).findings.filter(({ alarm }) => alarm !== undefined),
  };
}
