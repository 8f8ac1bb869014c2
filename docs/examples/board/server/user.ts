import { cookies } from 'next/headers';

/** Who is signed in. In this example, anyone can claim any name: put your own sign-in here. */
export async function currentUser(): Promise<string | undefined> {
  return (await cookies()).get('user')?.value || undefined;
}
