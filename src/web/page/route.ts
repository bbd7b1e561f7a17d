import { signal } from '@preact/signals';

const readRoute = (): readonly string[] => location.hash.replace(/^#\/?/, '').split('/').filter(Boolean);

/** The parts of the address after `#/`, such as `backups`, `validator-1`, `7`. */
export const route = signal(readRoute());

export function updateRoute(): void {
  route.value = readRoute();
}

export const linkTo = (...parts: readonly (string | number)[]): string => `#/${parts.join('/')}`;

export const linkToNode = ({ name, isChain }: { readonly name: string; readonly isChain: boolean }): string =>
  linkTo(isChain ? 'chain' : 'backups', name);
