//! Finds the node that has opened a connection. All nodes dial from 127.0.0.1, but the system knows
//! the process that holds a socket.

use crate::cluster::Processes;
use std::fs;
use std::net::SocketAddrV4;

/// The holder of a connection's socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dialer {
    /// The node at this index.
    Node(usize),
    /// No known node.
    Unknown,
    /// Nobody, because the socket is closed.
    Gone,
}

/// Finds the process that has connected from `from` to `to`.
pub fn find(from: SocketAddrV4, to: SocketAddrV4, processes: &Processes) -> Dialer {
    let table = fs::read_to_string("/proc/net/tcp").unwrap_or_default();
    let socket = match inode(&table, from, to) {
        // A reader can miss a line while the table changes.
        None => return Dialer::Unknown,
        Some(0) => return Dialer::Gone,
        Some(inode) => format!("socket:[{inode}]"),
    };
    let known: Vec<(u32, usize)> =
        processes.lock().iter().map(|(pid, node_index)| (*pid, *node_index)).collect();
    let holds = |pid: u32| {
        let Ok(open) = fs::read_dir(format!("/proc/{pid}/fd")) else { return false };
        open.flatten().any(|file| fs::read_link(file.path()).is_ok_and(|link| link.as_os_str() == &*socket))
    };
    known
        .into_iter()
        .rev()
        .find(|(pid, _)| holds(*pid))
        .map_or(Dialer::Unknown, |(_, node_index)| Dialer::Node(node_index))
}

/// The inode of a connection's socket in the system's table. It is 0 if no process holds the socket.
fn inode(table: &str, from: SocketAddrV4, to: SocketAddrV4) -> Option<u64> {
    let (_, after_addresses) =
        table.split_once(&format!(": {} {} ", format_address(from), format_address(to)))?;
    after_addresses.split_whitespace().nth(6)?.parse().ok()
}

/// Formats an address as in the system's table: the bytes in memory order, then the port.
fn format_address(address: SocketAddrV4) -> String {
    format!("{:08X}:{:04X}", u32::from_ne_bytes(address.ip().octets()), address.port())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::{SocketAddr, TcpListener, TcpStream};

    #[test]
    fn a_connection_belongs_to_its_process() {
        let v4 = |address: SocketAddr| match address {
            SocketAddr::V4(address) => address,
            SocketAddr::V6(_) => panic!("it listens at an IPv4 address"),
        };
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let to = listener.local_addr().expect("an address");
        let stream = TcpStream::connect(to).expect("connected");
        let to = v4(to);
        let from = v4(stream.local_addr().expect("an address"));
        let processes = Processes::default();
        assert_eq!(find(from, to, &processes), Dialer::Unknown, "no node has");
        processes.lock().insert(std::process::id(), 3);
        assert_eq!(find(from, to, &processes), Dialer::Node(3));
        drop(stream);
        assert_eq!(find(from, to, &processes), Dialer::Gone, "it is closed");
    }
}
