import type { MemberCost } from '#core/cost/member-cost.ts';
import { describeRetrievalFee, type RetrievalFee } from '#features/checks/vault/retrieval-fees.ts';
import { formatTable } from '#features/shared/format.ts';
import type { MonthlyCost } from '#features/status/cost/cost.ts';

export function formatCost(cost: MonthlyCost | undefined): string[] {
  if (cost === undefined) return [];
  return [
    '',
    `A month on AWS  about ${formatDollars(cost.total)}; of it the runs themselves ${formatDollars(cost.orchestration)}`,
    ...formatTable(cost.lines.map((line) => [`  ${line.what}`, formatDollars(line.dollars), line.how])),
    `After a year    about ${formatDollars(cost.totalAfterYear)} a month`,
    ...cost.members.flatMap(formatMemberCost),
    ...formatTable([['  prices', cost.prices], ...cost.assumptions.map((text) => ['  assumed', text])]),
  ];
}

export function formatRetrievalFees(fees: readonly RetrievalFee[]): string[] {
  if (fees.length === 0) return [];
  return [
    '',
    'Storage classes that charge for reads, at US list prices',
    ...fees.map((fee) => `  ${describeRetrievalFee(fee)}`),
  ];
}

function formatMemberCost({ member, lines, sums }: MemberCost): string[] {
  const { network, member: memberPays } = sums;
  return [
    `Member ${member}  we pay ${formatDollars(network.backfill)} once and ${formatDollars(network.month)} a month; it pays ${formatDollars(memberPays.backfill)} once and ${formatDollars(memberPays.month)} a month`,
    ...formatTable(
      lines.map(({ payer, what, how, backfill, month }) => {
        return [`  ${what}`, payer === 'network' ? 'we' : 'it', formatDollars(backfill), formatDollars(month), how];
      }),
    ),
  ];
}

const formatDollars = (value: number): string => `${value < 0 ? '-' : ''}$${Math.abs(value).toFixed(2)}`;
