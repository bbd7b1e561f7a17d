import type * as z from 'zod';
import type { Executions } from '#core/aws/executions.ts';
import type { ROUTES, Route, RouteId } from '#core/members/api.ts';
import type { MemberAccounts } from '#core/members/list.ts';
import type { NetworkName } from '#core/names.ts';
import type { Clock, Downloads, Journal } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import type { ChainDefaults } from './contract.ts';

/** Dependencies of the member API's handlers. */
export interface ApiPorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly journal: Journal;
  readonly network: NetworkName;
  /** The operator's AWS account id. Only its callers may change how nodes are backed up. */
  readonly operator: string;
  /** The vault's bucket. Rejected as a destination, because the vault would be delivered into itself. */
  readonly vaultBucket: string;
  /** Starts the delivery workflow, which checks a member's bucket and sends it missing files. */
  readonly deliveries: Pick<Executions, 'start'>;
  readonly members: MemberAccounts;
  readonly chains: ChainDefaults;
  /** The Region in the name of the delivery role, if it has one. */
  readonly namedRegion?: string | undefined;
  /** The path of the delivery role, if it has one. */
  readonly rolePath?: string | undefined;
  readonly downloads: Downloads;
}

/** An authorized request. `body` and `query` have been validated against the route's schemas. */
export interface Call<R extends Route = Route> {
  /** The member or node id in the URL path. For a member's call it is a configured member; else it may be any text. */
  readonly id: string;
  /** The caller's ARN, as authenticated by AWS. */
  readonly by: string;
  readonly account: string;
  readonly body: R['body'] extends z.ZodType ? z.infer<R['body']> : object;
  readonly query: R['query'] extends z.ZodType ? z.infer<R['query']> : object;
}

/** Implements one route, with the request and response types from its entry in `ROUTES`. */
export type RouteHandler<Id extends RouteId> = (
  call: Call<(typeof ROUTES)[Id]>,
  ports: ApiPorts,
) => Promise<z.infer<(typeof ROUTES)[Id]['answer']>>;
