import { cookies } from 'next/headers';

/** Signs in with the name in the form, or out without one. */
export async function POST(request: Request): Promise<Response> {
  const user = (await request.formData()).get('user') ?? '';
  (await cookies()).set('user', String(user), { httpOnly: true, sameSite: 'lax' });
  return new Response(null, { status: 303, headers: { location: '/' } });
}
