//! Benchmark of Mles servers, and of others that publish and subscribe. `tests/bench/README.md` says how to use it.

mod certificate;
mod floor;
mod load;
mod meter;
mod options;
mod poller;
mod results;
mod run;
mod scenarios;
mod servers;
mod stats;
mod stop;
mod system;
mod tls;
mod websocket;

use std::fs;
use std::io::{self, Write};
use std::net::TcpListener;
use std::process::ExitCode;

use clap::Parser;

use certificate::Certificate;
use options::Options;
use results::Results;
use run::Runner;
use servers::Place;
use system::Machine;

fn main() -> ExitCode {
    let options = Options::parse();
    let result = match &options.floor {
        Some(arguments) => serve_floor(arguments, options.receipts),
        None => compare(&options),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn serve_floor(arguments: &[String], receipts: bool) -> io::Result<()> {
    let [address, chain, key] = arguments else {
        return Err(io::ErrorKind::InvalidInput.into());
    };
    let certificate = Certificate {
        chain: chain.into(),
        key: key.into(),
    };
    let config = certificate.server_config()?;
    floor::serve(&TcpListener::bind(address)?, &config, receipts)
}

fn compare(options: &Options) -> io::Result<()> {
    stop::on_signals()?;
    let cases = options.cases();
    let connections = cases.iter().map(|case| case.connections()).max();
    let connections = connections.unwrap_or(0);
    let servers = options.servers()?;
    let open_files = servers.iter().map(|server| server.open_files(connections));
    system::raise_open_files(open_files.max().unwrap_or(0))?;
    fs::create_dir_all(&options.out)?;
    let out = options.out.canonicalize()?;
    let folder = out.join("servers");
    fs::create_dir_all(&folder)?;
    let cores = system::cores()?;
    let (server_core, load_core) = (cores[0], cores[cores.len() - 1]);
    system::pin(&[load_core])?;
    let runner = Runner {
        place: Place {
            certificate: Certificate::create(&folder)?,
            folder,
            core: server_core,
        },
        load_core,
        config: certificate::client_config(options.key_exchange)?,
        servers,
        options,
    };
    let seconds = runner.duration(&cases).as_secs();
    eprintln!("This takes about {} min {} s.", seconds / 60, seconds % 60);
    let mut results = Results {
        machine: Machine::this(),
        key_exchange: options.key_exchange,
        rounds: options.rounds,
        cases: vec![],
    };
    for case in cases
        .into_iter()
        .filter(|it| runner.servers.iter().any(|server| server.supports(*it)))
    {
        eprintln!("{case} …");
        results.cases.push(runner.run(case)?);
        results.write(&out)?;
    }
    io::stdout().write_all(results.write(&out)?.as_bytes())?;
    eprintln!("Results are in {}", out.display());
    results.check()
}
