import { Annotations, Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { formatShortList } from '#core/text/format-list.ts';
import type { Database } from '../props.ts';
import { refuseAtSynthesis } from '../refusals.ts';
import { renderTemplate } from './template-limits.ts';

// These change no reference, because an upgrade must not change how a deployed stack refers to another.

const REMEDY =
  'Make the references strong: set "@aws-cdk/core:defaultCrossStackReferences": "strong" in the context of cdk.json, remove any ReferenceStrength.WEAK or BOTH, and deploy all stacks. See docs/aws/set-up.md.';

/** A deployment with this many has failed, because CloudFormation was throttled while it read the other stacks. */
const MAX_WEAK_REFERENCES = 75;

const countWeakReferences = (resolved: unknown): number =>
  JSON.stringify(resolved).split('{"Fn::GetStackOutput":').length - 1;

/** A nested stack gets the values of other stacks as parameters from its parent. */
const listWithParents = (stack: Stack): Stack[] =>
  stack.nestedStackParent === undefined ? [stack] : [stack, ...listWithParents(stack.nestedStackParent)];

/** CloudFormation resolves a weak reference only when it deploys the stack that has the reference. */
export function refuseWeakDatabases(
  scope: Construct,
  databases: Iterable<Database>,
  others: Iterable<Stack> = [],
): void {
  const stacks = [...new Set([Stack.of(scope), ...others].flatMap(listWithParents))];
  const isWeak = (database: Database): boolean => {
    const id = 'clusterIdentifier' in database ? database.clusterIdentifier : database.instanceIdentifier;
    return stacks.some((stack) => countWeakReferences(stack.resolve(id)) > 0);
  };

  refuseAtSynthesis(scope, 'ledgerhold:weak-database-reference', () => {
    const paths = [...databases].filter(isWeak).map(({ node }) => node.path);
    if (paths.length === 0) return undefined;

    return `the backups have only a weak reference to ${formatShortList(paths)}. If a deployment replaces a database, they stay on the old one. ${REMEDY}`;
  });
}

/** Checks the stack of the vault, and every stack that depends on it. */
export function warnOfManyWeakReferences(vault: Construct): void {
  const validate = (): string[] => {
    const own = listWithParents(Stack.of(vault));
    const isRelated = (stack: Stack): boolean => [stack, ...stack.dependencies].some((each) => own.includes(each));
    const stacks = vault.node.root.node.findAll().filter((each) => Stack.isStack(each));

    for (const stack of stacks.filter(isRelated).filter(mayHaveWeakReferences)) {
      const count = countWeakReferences(renderTemplate(stack));
      const text = `${stack.node.path} has ${count} weak references to other stacks. With more than ${MAX_WEAK_REFERENCES}, throttling can fail its deployment. ${REMEDY}`;
      if (count > MAX_WEAK_REFERENCES) Annotations.of(stack).addWarningV2('ledgerhold:weak-references', text);
    }
    return [];
  };
  vault.node.addValidation({ validate });
}

/** Rendering a template is slow. CDK puts the outputs for weak references into a construct `Publish` of their stack. */
const mayHaveWeakReferences = (stack: Stack): boolean =>
  stack.dependencies.some(({ node }) => node.tryFindChild('Publish') !== undefined);
