import type { Act, Plan } from '../plan/plan.ts';

/** The plan for a cluster without node `index`: acts on it are removed, and the nodes after it move up. */
export function withoutNode(plan: Plan, index: number): Plan {
  const nodes = plan.settings.nodes - 1;
  const { badMember } = plan.settings;
  // If the bad member is removed, a neighbour makes its mistakes.
  const moved = badMember === undefined ? {} : { badMember: Math.min(moveUp(badMember, index), nodes - 1) };
  return {
    ...plan,
    settings: { ...plan.settings, nodes, ...moved },
    acts: plan.acts.flatMap((act) => actWithout(act, index)),
  };
}

/** By convention, a parameter called `node` is a node's number, and `nodes` a list of them. */
function actWithout(act: Act, index: number): Act[] {
  const { node, nodes } = act;
  if (node === index) return [];
  const moved: Act = { ...act };
  if (typeof node === 'number') moved['node'] = moveUp(node, index);
  if (Array.isArray(nodes)) {
    const left = nodes.filter((other): other is number => typeof other === 'number' && other !== index);
    if (left.length === 0) return [];
    moved['nodes'] = left.map((other) => moveUp(other, index));
  }
  return [moved];
}

function moveUp(node: number, index: number): number {
  return node > index ? node - 1 : node;
}
