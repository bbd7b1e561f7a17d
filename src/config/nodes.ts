import * as z from 'zod';
import { ledgers } from '#protocols/ledgers.ts';
import type { EthereumNode } from '#protocols/schema/chain-node.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';

export type { EthereumNode } from '#protocols/schema/chain-node.ts';
export type { PostgresConfig, TestVpc, VpcPlacement } from '#protocols/schema/node-fields.ts';
export type { ComponentConfig, DeploymentConfig, SetNode } from '#protocols/schema/node-schema.ts';
export type { RpcNode } from '#protocols/schema/rpc-node.ts';
export type { Secret } from '#protocols/schema/values.ts';

/** A node of any ledger. Fields that only one ledger has are read only by that ledger's functions. */
export type AnyNode = SetNode | EthereumNode;

const [first, ...others] = ledgers.flatMap(({ node }) => node ?? []);
if (first === undefined) throw new TypeError('a config without any ledger has no nodes');

/** An entry of `nodes`, for any ledger. */
export const Node = z.discriminatedUnion('protocol', [first, ...others]) as unknown as z.ZodType<AnyNode>;
