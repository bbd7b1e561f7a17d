import { randomUUID } from 'node:crypto';
import type { StandbyState } from '#core/replication/failover.ts';
import type { Run } from '#features/restore/contracts/recovery.ts';
import { type FailoverRequest, type FailoverResult, planFailover } from '#features/restore/failover/failover.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { type Address, CantonWorld } from './canton-world.ts';

const at = (host: string) => ({ url: `postgres://canton@${host}.localhost:1/participant` });

/** The participant's primary is lost. `database` is on its standby. */
export class FailoverWorld extends CantonWorld {
  /** Else the code of the error with which a connection fails. */
  old: 'idle' | 'used' | 'ECONNREFUSED' | 'ETIMEDOUT' | '28P01' = 'ECONNREFUSED';
  readonly idlePrimary = { server: 'system primary', end: '0/1' };
  readonly standby: StandbyState = {
    server: 'system standby',
    isPrimary: false,
    isPaused: false,
    isReceiving: false,
    unreplayed: 0n,
    waitsFor: '',
  };
  isSuperuser = true;

  /** Without `standby`, the config is that for after the failover. */
  useHosts(primary: string, standby?: string): Promise<void> {
    return super.configure({ postgres: at(primary), ...(standby && { replication: { standby: at(standby) } }) });
  }

  protected override configure(): Promise<void> {
    return this.useHosts('old', 'standby');
  }

  planFailover(request: FailoverRequest = {}): Promise<FailoverResult> {
    return planFailover(this.ctx, { out: this.ctx.path(`${randomUUID()}.json`), ...request });
  }

  override async writePlan(): Promise<string> {
    return String((await this.planFailover()).file);
  }

  promote(): void {
    this.acts.push('promote');
    Object.assign(this.standby, { isPrimary: true });
    // The node connects only on the data of a plan.
    this.plan = this.planRestore('participant');
    this.database = { ...this.database, plan: this.plan };
  }

  override createRun(notes: Run['notes']) {
    return { ...super.createRun(notes), fenced: {} };
  }

  override connect(address?: Address) {
    if (address?.host !== 'old.localhost') return super.connect();
    if (this.old !== 'idle' && this.old !== 'used')
      throw new DatabaseUnavailable(this.old, 'Wait.', {
        cause: Object.assign(new Error(this.old), { code: this.old }),
      });
    const clients = this.old === 'used' ? [{ text: 'canton', mayWrite: true, ours: false }] : [];
    return { ...super.connect(), listClients: async () => clients };
  }
}
