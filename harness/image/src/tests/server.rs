//! A web server on loopback, for what `docker-registry` does not do.

use std::fs;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use serde_json::Value;

use super::images::Layout;

/// It ends with the process.
pub(super) struct Server {
    /// Its address and port.
    pub(super) host: String,
    requests: Arc<Mutex<Vec<Request>>>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Request {
    /// The method and the target.
    pub(super) line: String,
    pub(super) authorization: Option<String>,
    pub(super) body: String,
}

impl Server {
    pub(super) fn start(respond: impl Fn(&Request) -> Vec<u8> + Send + Sync + 'static) -> Self {
        Self::listen(move |request, mut stream| stream.write_all(&respond(request)))
    }

    /// Starts a proxy that connects everybody to one server.
    pub(super) fn proxy_to(host: String) -> Self {
        Self::listen(move |_, mut client| {
            let mut server = TcpStream::connect(&host)?;
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n")?;
            let mut from = server.try_clone()?;
            let mut to = client.try_clone()?;
            std::thread::spawn(move || io::copy(&mut from, &mut to));
            let _ = io::copy(&mut client, &mut server);
            server.shutdown(Shutdown::Both)
        })
    }

    /// Returns the requests since the last call.
    pub(super) fn requests(&self) -> Vec<Request> {
        std::mem::take(&mut self.requests.lock().unwrap())
    }

    fn listen(
        serve: impl Fn(&Request, TcpStream) -> io::Result<()> + Send + Sync + 'static,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let host = listener.local_addr().unwrap().to_string();
        let serve = Arc::new(serve);
        let requests = Arc::new(Mutex::new(Vec::new()));
        let server = Self { host, requests: requests.clone() };
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let serve = serve.clone();
                let requests = requests.clone();
                std::thread::spawn(move || {
                    let request = read_request(&stream)?;
                    requests.lock().unwrap().push(request.clone());
                    serve(&request, stream)
                });
            }
        });
        server
    }
}

fn read_request(stream: &TcpStream) -> io::Result<Request> {
    let mut reader = BufReader::new(stream);
    if !reader.fill_buf()?.first().is_some_and(u8::is_ascii_uppercase) {
        return Err(io::Error::other("this server does not speak TLS"));
    }
    let lines = reader.by_ref().lines().map_while(Result::ok);
    let lines = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
    let header = |name: &str| {
        let mut headers = lines.iter().filter_map(|line| line.split_once(": "));
        headers.find(|header| header.0.eq_ignore_ascii_case(name)).map(|header| header.1)
    };
    let mut body = String::new();
    let length = header("content-length").map_or(0, |length| length.parse().unwrap());
    reader.take(length).read_to_string(&mut body)?;
    let line = lines[0].trim_end_matches(" HTTP/1.1").into();
    Ok(Request { line, authorization: header("authorization").map(String::from), body })
}

/// Makes a response. `header` may be empty.
pub(super) fn response(status: u16, header: &str, body: &[u8]) -> Vec<u8> {
    let header = if header.is_empty() { "Server: test" } else { header };
    let length = body.len();
    let head = format!("{header}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n");
    [format!("HTTP/1.1 {status} Status\r\n{head}").as_bytes(), body].concat()
}

/// Responds as a registry in which every tag names the first image of a layout.
pub(super) fn from_layout(layout: &Layout, request: &Request) -> Vec<u8> {
    let index = fs::read(layout.0.join("index.json")).unwrap();
    let index: Value = serde_json::from_slice(&index).unwrap();
    let tagged = index["manifests"][0]["digest"].as_str().unwrap();
    let (_, hex) = request.line.split_once("sha256:").or_else(|| tagged.split_once(':')).unwrap();
    let body = fs::read(layout.0.join("blobs/sha256").join(hex)).unwrap();
    let body = if request.line.starts_with("HEAD") { &[] } else { &body[..] };
    response(200, &format!("Docker-Content-Digest: sha256:{hex}"), body)
}
