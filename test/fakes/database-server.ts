import { randomUUID } from 'node:crypto';
import type { Renaming } from '#io/postgres/servers/database-server.ts';

export interface FakeDatabase<Content> {
  name: string;
  readonly oid: string;
  comment: string | null;
  /** Undefined if it is empty. */
  content: Content | undefined;
}

/** What a restore asks of a `DatabaseServer`. It refuses nothing by itself, so that each refusal is the restore's own. */
export class FakeDatabaseServer<Content> {
  databases: FakeDatabase<Content>[] = [];
  /** The database that has a client. */
  inUse = '';
  mayWrite = true;
  asOwner = true;
  isLocked = false;
  mayCreateDatabases = true;
  freeBytes: number | undefined;
  changedRows = 0;
  subscriptions: { subscription: string; owner: string }[] = [];

  find = (name: string) => this.databases.find((each) => each.name === name);
  change = (name: string, change: Partial<FakeDatabase<Content>>) => void Object.assign(this.find(name) ?? {}, change);
  add(name: string, content?: Content): void {
    this.databases.push({ name, oid: randomUUID(), comment: null, content });
  }

  listDatabases = async () => this.databases.map((each) => ({ ...each }));
  listClients = async (name: string) =>
    name === this.inUse ? [{ text: 'canton', mayWrite: this.mayWrite, ours: false }] : [];
  queryOwnership = async (name: string) => this.find(name) && { owner: 'canton', user: 'u', asOwner: this.asOwner };
  queryFacts = async () => ({
    user: 'u',
    version: 17,
    extensions: new Map(),
    roles: new Map(),
    mayCreateDatabases: this.mayCreateDatabases,
  });
  queryCapacity = async () => ({ cores: 1, freeConnections: 1 });
  queryFreeSpace = async () => this.freeBytes;
  queryLogGrowth = async () => 0;
  querySize = async () => 100;
  countChangedRows = async () => this.changedRows;
  tryLock = async () => !this.isLocked;
  listAttachments = async () => ({ slots: [], workers: [] });
  listLostSettings = async () => [];
  listMissingLocales = async () => [];
  listHeirs = async (role: string) => [role];
  listForeignSubscriptions = async () => this.subscriptions;
  create = async (name: string) => {
    this.add(name);
    return [];
  };
  drop = async (name: string) => void (this.databases = this.databases.filter((each) => each.name !== name));
  comment = async (name: string, comment: string) => this.change(name, { comment });
  rename = async (renamings: readonly Renaming[]) => {
    for (const { from, to, ...rest } of renamings) this.change(from, { name: to, ...rest });
  };
  copyProperties = async () => {};
  terminateOwnClients = async () => {};
  close = async () => {};
}
