// k6 run -e TOKEN=$TOKEN graphql.js
import { check } from 'k6';
import http from 'k6/http';

const { GATEWAY = 'http://127.0.0.1:8080', TOKEN, TOPIC = 'load/k6', RATE = 50, SECONDS = 30 } = __ENV;

export const options = {
  scenarios: {
    graphql: { executor: 'constant-arrival-rate', rate: Number(RATE), duration: `${SECONDS}s`, preAllocatedVUs: 50 },
  },
  // GraphQL returns errors with status 200, so http_req_failed misses them. Only the checks see them.
  thresholds: { checks: ['rate>0.99'], http_req_duration: ['p(99)<100'], dropped_iterations: ['count<1'] },
};

export default function () {
  graphql('mutation ($input: PublishInput!) { publish(input: $input) { message { id } } }', {
    input: { topic: TOPIC, body: 'from k6' },
  });
  graphql('query ($topic: String!) { messages(topic: $topic, last: 20) { edges { node { id body } } } }', {
    topic: TOPIC,
  });
}

function graphql(query, variables) {
  const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };
  const response = http.post(`${GATEWAY}/web/graphql`, JSON.stringify({ query, variables }), { headers });
  check(response, { 'has data and no errors': hasSucceeded });
}

function hasSucceeded({ status, body }) {
  if (status !== 200 || !body.startsWith('{')) return false;
  const { data, errors } = JSON.parse(body);
  return Boolean(data) && errors === undefined;
}
