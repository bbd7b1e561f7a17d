import * as z from 'zod';
import type { Json } from '../../shared/json.ts';
import type { MonthlyCost } from './cost.ts';

/** US dollars: once to fill a member's bucket, and then each month. */
const MemberDollarsJson = z.object({ backfill: z.number(), month: z.number() });

export const CostJson = z.object({
  currency: z.literal('USD'),
  per: z.literal('month of 30 days'),
  /** For what the vaults hold after the first month. */
  total: z.number(),
  /** For what they hold after the first year. */
  totalAfterYear: z.number(),
  /** Region, date and origin of the prices. */
  prices: z.string(),
  orchestration: z.number(),
  lines: z.array(z.object({ what: z.string(), how: z.string(), dollars: z.number() })),
  assumptions: z.array(z.string()),
  members: z.array(
    z.object({
      member: z.string(),
      lines: z.array(
        MemberDollarsJson.extend({ payer: z.enum(['network', 'member']), what: z.string(), how: z.string() }),
      ),
      /** What the network pays for this member. */
      network: MemberDollarsJson,
      /** What the member pays itself. */
      own: MemberDollarsJson,
    }),
  ),
});

export const toCostJson = (cost: MonthlyCost): Json<typeof CostJson> => ({
  currency: 'USD',
  per: 'month of 30 days',
  total: roundToCents(cost.total),
  totalAfterYear: roundToCents(cost.totalAfterYear),
  prices: cost.prices,
  orchestration: roundToCents(cost.orchestration),
  lines: cost.lines.map((line) => ({ ...line, dollars: roundToCents(line.dollars) })),
  assumptions: cost.assumptions,
  members: cost.members.map(({ member, lines, sums }) => ({
    member,
    lines: lines.map((line) => ({ ...line, ...roundMemberDollars(line) })),
    network: roundMemberDollars(sums.network),
    own: roundMemberDollars(sums.member),
  })),
});

const roundToCents = (dollars: number): number => Math.round(dollars * 100) / 100;

/** A member costs only cents, so this rounds to a hundredth of a cent. */
const roundMemberDollars = ({ backfill, month }: Json<typeof MemberDollarsJson>): Json<typeof MemberDollarsJson> => ({
  backfill: Math.round(backfill * 10_000) / 10_000,
  month: Math.round(month * 10_000) / 10_000,
});
