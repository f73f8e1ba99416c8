/*
 * Delays, paces and drops real packets on the TUN device `wan`, for kernels without netem.
 *
 * It forwards what is sent to a link's address to that link's upstream, and the replies back. Only
 * addresses are rewritten, so one TCP connection runs from end to end. Each line on stdin adds or
 * changes a link:
 *
 *     <address> <port> <upstream address> <delay out, us> <delay back, us> <loss out, ppm> <loss back, ppm>
 *     <bytes/s out, or 0> <bytes/s back, or 0> <jitter out, us> <jitter back, us>
 *
 * The reply on stdout is a line with the bytes that the link has carried out and back.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { LINKS_MAX = 64, MTU = 1500, OUT = 0, BACK = 1, ETHERNET_HEADER = 14 };
/* A link with a rate drops what would wait longer than this in its buffer. */
enum { BUFFER_US = 50000 };

struct link {
  in_addr_t address, upstream, clients[65536]; /* the last by the client's port */
  unsigned short port;
  long delay_us[2], loss_ppm[2], rate[2], jitter_us[2], carried[2];
  long last_due_us[2];  /* jitter keeps the order of packets, as a queue does */
  double free_at_us[2]; /* when the last packet has been sent */
};

struct packet {
  struct packet *next;
  long due_us, length;
  unsigned char bytes[MTU];
};

static struct link links[LINKS_MAX];
static int link_count;
static struct packet *queue; /* by due time */

static long now_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static struct link *link_at(in_addr_t address) {
  for (int i = 0; i < link_count; i++)
    if (links[i].address == address) return &links[i];
  return NULL;
}

static void configure(void) {
  char address[16], upstream[16];
  long port, delay[2], loss[2], rate[2], jitter[2];
  if (scanf("%15s %ld %15s %ld %ld %ld %ld %ld %ld %ld %ld", address, &port, upstream, delay,
            delay + 1, loss, loss + 1, rate, rate + 1, jitter, jitter + 1) != 11)
    exit(0);
  struct link *link = link_at(inet_addr(address));
  if (link == NULL && link_count == LINKS_MAX) exit(1);
  if (link == NULL) link = &links[link_count++];
  link->address = inet_addr(address);
  link->upstream = inet_addr(upstream);
  link->port = htons(port);
  memcpy(link->delay_us, delay, sizeof delay);
  memcpy(link->loss_ppm, loss, sizeof loss);
  memcpy(link->rate, rate, sizeof rate);
  memcpy(link->jitter_us, jitter, sizeof jitter);
  printf("%ld %ld\n", link->carried[OUT], link->carried[BACK]);
  fflush(stdout);
}

/* RFC 1624: the checksum after an address has changed. */
static unsigned short patched(unsigned short checksum, in_addr_t old, in_addr_t new) {
  unsigned long sum = (unsigned short)~checksum;
  sum += (~old & 0xffff) + (~old >> 16) + (new & 0xffff) + (new >> 16);
  while (sum >> 16) sum = (sum & 0xffff) + (sum >> 16);
  return ~sum;
}

/* Returns 0 if the packet is dropped. */
static int admit(struct packet *packet) {
  struct iphdr *ip = (struct iphdr *)packet->bytes;
  struct tcphdr *tcp = (struct tcphdr *)(packet->bytes + 4 * ip->ihl);
  struct link *link = ip->version == 4 && ip->protocol == IPPROTO_TCP ? link_at(ip->daddr) : NULL;
  if (link == NULL) return 0;
  int way = tcp->dest == link->port ? OUT : BACK;
  if (random() % 1000000 < link->loss_ppm[way]) return 0;
  long frame = packet->length + ETHERNET_HEADER;
  double sent_us = now_us();
  if (link->rate[way] > 0) {
    if (link->free_at_us[way] > sent_us + BUFFER_US) return 0;
    if (link->free_at_us[way] > sent_us) sent_us = link->free_at_us[way];
    sent_us += 1e6 * frame / link->rate[way];
    link->free_at_us[way] = sent_us;
  }
  link->carried[way] += frame;
  if (way == OUT) link->clients[tcp->source] = ip->saddr;
  /* The old destination becomes the source, so the sums change by one address only. */
  in_addr_t to = way == OUT ? link->upstream : link->clients[tcp->dest];
  ip->check = patched(ip->check, ip->saddr, to);
  tcp->check = patched(tcp->check, ip->saddr, to);
  ip->saddr = link->address;
  ip->daddr = to;
  long jitter_us = random() % (2 * link->jitter_us[way] + 1) - link->jitter_us[way];
  packet->due_us = sent_us + link->delay_us[way] + jitter_us;
  if (packet->due_us < link->last_due_us[way]) packet->due_us = link->last_due_us[way];
  link->last_due_us[way] = packet->due_us;
  struct packet **place = &queue;
  while (*place != NULL && (*place)->due_us <= packet->due_us) place = &(*place)->next;
  packet->next = *place;
  *place = packet;
  return 1;
}

int main(void) {
  struct ifreq device = {.ifr_name = "wan", .ifr_flags = IFF_TUN | IFF_NO_PI};
  int tun = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (tun < 0 || ioctl(tun, TUNSETIFF, &device) < 0) return perror("wan"), 1;
  prctl(PR_SET_TIMERSLACK, 1);
  srandom(now_us());
  setvbuf(stdin, NULL, _IONBF, 0);
  struct packet *spare = malloc(sizeof *spare);
  for (;;) {
    long wait_us = queue == NULL ? 1000000 : queue->due_us - now_us();
    if (wait_us < 0) wait_us = 0;
    struct timespec wait = {wait_us / 1000000, wait_us % 1000000 * 1000};
    struct pollfd ready[] = {{STDIN_FILENO, POLLIN, 0}, {tun, POLLIN, 0}};
    ppoll(ready, 2, &wait, NULL);
    /* The newline of a line is left unread, and must not start a blocking read of the next. */
    if (ready[0].revents != 0) configure(), getchar();
    while (ready[1].revents != 0 && (spare->length = read(tun, spare->bytes, MTU)) > 0)
      if (admit(spare)) spare = malloc(sizeof *spare);
    while (queue != NULL && queue->due_us <= now_us()) {
      struct packet *packet = queue;
      queue = packet->next;
      if (write(tun, packet->bytes, packet->length) < 0) perror("wan");
      free(packet);
    }
  }
}
